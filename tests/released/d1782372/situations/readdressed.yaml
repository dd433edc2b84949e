state: readdressed.db
routes:
  - {name: app, source: "etcd://127.0.0.1:20000/readdressed", target: "etcd://127.0.0.1:20006/readdressed"}
  - {name: backup, source: "etcd://127.0.0.1:20006/readdressed", target: "etcd://127.0.0.1:20003/readdressed-backup", rollback: hold}
