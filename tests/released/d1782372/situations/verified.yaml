state: verified.db
routes:
  - {name: current, source: "etcd://127.0.0.1:20000/verified", target: "etcd://127.0.0.1:20003/verified/current"}
  - {name: outdated, source: "etcd://127.0.0.1:20000/verified", target: "etcd://127.0.0.1:20003/verified/outdated"}
