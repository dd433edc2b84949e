state: saved.db
routes:
  - {name: single, source: "etcd://127.0.0.1:20000/saved/single", target: "etcd://127.0.0.1:20003/saved/single", keep_replaced: 3650d}
  - {name: routine, source: "etcd://127.0.0.1:20000/saved/routine", target: "etcd://127.0.0.1:20003/saved/routine", keep_replaced: 3650d}
