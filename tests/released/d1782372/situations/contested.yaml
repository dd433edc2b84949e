state: contested.db
routes:
  - {name: app, source: "etcd://127.0.0.1:20000/contested", target: "etcd://127.0.0.1:31750/contested", keep_replaced: off}
