state: ha.db
routes:
  - {name: "app/東京 1", source: "etcd://127.0.0.1:20000/app/odd", target: "etcd://127.0.0.1:20003/app/odd"}
  - {name: "paused", source: "etcd://127.0.0.1:20000/paused", target: "etcd://127.0.0.1:20003/paused"}
  - {name: "wiped", source: "etcd://127.0.0.1:20000/wiped", target: "etcd://127.0.0.1:20003/wiped"}
  - {name: "drilled", source: "etcd://127.0.0.1:20000/drilled", target: "etcd://127.0.0.1:20003/drilled"}
ha: {ttl: 3s}
