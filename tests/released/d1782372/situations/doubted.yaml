state: doubted.db
routes:
  - {name: app, source: "etcd://127.0.0.1:20000/doubted", target: "etcd://127.0.0.1:20003/doubted", rollback: hold, keep_replaced: off}
