state: put_back.db
routes:
  - {name: app, source: "etcd://127.0.0.1:20000/put_back", target: "etcd://127.0.0.1:20003/put_back"}
  - {name: backup, source: "etcd://127.0.0.1:20003/put_back", target: "etcd://127.0.0.1:20003/put_back-backup", rollback: hold}
