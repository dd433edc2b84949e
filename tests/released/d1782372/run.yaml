state: run.db
routes:
  - name: plain
    source: sqlite:source.db?prefix=/plain
    target: sqlite:target.db?prefix=/plain
    keep_replaced: 3650d
  - name: yield
    source: sqlite:source.db?prefix=/yield
    target: sqlite:target.db?prefix=/yield
    conflict: target-wins
  - name: stop
    source: sqlite:source.db?prefix=/stop
    target: sqlite:target.db?prefix=/stop
    conflict: stop
  - name: east
    source: sqlite:source.db?prefix=/pair
    target: sqlite:target.db?prefix=/pair
  - name: west
    source: sqlite:target.db?prefix=/pair
    target: sqlite:source.db?prefix=/pair
