state: guarded.db
routes:
  - name: doubt
    source: sqlite:older.db
    target: sqlite:mirror.db?prefix=/doubt
    rollback: hold
  - name: folder
    source: dir:checkout?expand=yaml
    target: sqlite:mirror.db?prefix=/folder
    exclude: ["*secret*"]
    delete: all
