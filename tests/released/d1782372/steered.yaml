state: steered.db
routes:
  - {name: wiped, source: "sqlite:old.db?prefix=/wiped", target: "sqlite:new.db?prefix=/wiped"}
  - {name: paused, source: "sqlite:old.db?prefix=/paused", target: "sqlite:new.db?prefix=/paused"}
  - {name: moved, source: "sqlite:old.db?prefix=/moved", target: "sqlite:new.db?prefix=/moved"}
  - {name: finished, source: "sqlite:old.db?prefix=/finished", target: "sqlite:new.db?prefix=/finished"}
