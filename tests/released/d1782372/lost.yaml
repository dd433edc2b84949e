state: lost.db
routes:
  - name: lost
    source: sqlite:wiped.db
    target: sqlite:standby.db
    keep_replaced: 3650d
