state: shared.db
routes:
  - {name: first, source: "etcd://127.0.0.1:20000/shared/first", target: "etcd://127.0.0.1:20003/shared"}
  - {name: second, source: "etcd://127.0.0.1:20000/shared/second", target: "etcd://127.0.0.1:20003/shared"}
