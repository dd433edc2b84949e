state: strict.db
routes:
  - name: strict
    source: sqlite:first.db
    target: sqlite:filled.db
    rollback: strict
