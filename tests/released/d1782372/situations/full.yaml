state: full.db
routes:
  - {name: app, source: "etcd://127.0.0.1:20000/full", target: "etcd://127.0.0.1:20009/full"}
