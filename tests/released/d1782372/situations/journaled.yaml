state: journaled.db
routes:
  - {name: app, source: "etcd://127.0.0.1:20000/journaled", target: "etcd://127.0.0.1:31750/journaled", keep_replaced: off, leases: keep, lease_ttl: 24h}
ha: {ttl: 10s}
