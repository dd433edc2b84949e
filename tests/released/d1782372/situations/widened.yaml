state: widened.db
routes:
  - {name: app, source: "etcd://127.0.0.1:20000/widened", target: "etcd://127.0.0.1:20003/widened"}
