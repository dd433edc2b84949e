state: revived.db
routes:
  - {name: there, source: "etcd://127.0.0.1:20000/revived", target: "etcd://127.0.0.1:20003/revived"}
  - {name: back, source: "etcd://127.0.0.1:20003/revived", target: "etcd://127.0.0.1:20000/revived"}
