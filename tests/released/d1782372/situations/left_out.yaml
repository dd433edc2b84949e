state: left_out.db
routes:
  - {name: app, source: "etcd://127.0.0.1:20000/left_out", target: "etcd://127.0.0.1:20003/left_out"}
