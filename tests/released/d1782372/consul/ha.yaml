ha: {ttl: 10s}
state: ha.db
routes:
  - name: ha
    source: consul://127.0.0.1:20000/old/ha?dc=dc1
    target: consul://127.0.0.1:20000/new/ha?dc=dc1
    rollback: hold
