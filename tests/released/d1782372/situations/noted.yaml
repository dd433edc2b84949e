state: noted.db
routes:
  - {name: app, source: "etcd://127.0.0.1:20000/noted", target: "etcd://127.0.0.1:20003/noted"}
ha: {ttl: 3s}
