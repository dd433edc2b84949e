state: repointed.db
routes:
  - {name: app, source: "etcd://127.0.0.1:20000/repointed", target: "etcd://127.0.0.1:20003/repointed"}
  - {name: backup, source: "etcd://127.0.0.1:20003/repointed", target: "etcd://127.0.0.1:20003/repointed-backup", rollback: hold}
