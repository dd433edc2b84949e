state: retargeted.db
routes:
  - {name: app, source: "etcd://127.0.0.1:20000/retargeted", target: "etcd://127.0.0.1:20006/retargeted-other", rollback: hold}
