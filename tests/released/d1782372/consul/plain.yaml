state: plain.db
routes:
  - name: plain
    source: consul://127.0.0.1:20000/old/plain?dc=dc1
    target: consul://127.0.0.1:20000/new/plain?dc=dc1
    rollback: hold
