state: claimed.db
routes:
  - {name: app, source: "etcd://127.0.0.1:20000/claimed", target: "etcd://127.0.0.1:20003/claimed", meta_prefix: /.claimed}
ha: {ttl: 3s}
