state: leased.db
routes:
  - {name: app, source: "etcd://127.0.0.1:20000/leased", target: "etcd://127.0.0.1:20003/leased", leases: keep, lease_ttl: 24h}
