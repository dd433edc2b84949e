state: switched.db
routes:
  - {name: "moved", source: "etcd://127.0.0.1:20000/moved", target: "etcd://127.0.0.1:20003/moved"}
  - {name: "returned", source: "etcd://127.0.0.1:20000/returned", target: "etcd://127.0.0.1:20003/returned"}
  - {name: "finished", source: "etcd://127.0.0.1:20000/finished", target: "etcd://127.0.0.1:20003/finished"}
  - {name: "failed", source: "etcd://127.0.0.1:20000/failed", target: "etcd://127.0.0.1:20003/failed"}
  - {name: "rehearsed", source: "etcd://127.0.0.1:20000/rehearsed", target: "etcd://127.0.0.1:20003/rehearsed"}
  - {name: "one", source: "etcd://127.0.0.1:20000/one", target: "etcd://127.0.0.1:20003/one"}
  - {name: "two", source: "etcd://127.0.0.1:20000/two", target: "etcd://127.0.0.1:20003/two"}
  - {name: "東京 1", source: "etcd://127.0.0.1:20000/odd", target: "etcd://127.0.0.1:20003/odd"}
  - {name: "pending", source: "etcd://127.0.0.1:20000/pending", target: "etcd://127.0.0.1:20003/pending"}
  - {name: outer, source: "etcd://127.0.0.1:20000/outer", target: "etcd://127.0.0.1:20003/outer", exclude: [/in, /in/**]}
  - {name: inner, source: "etcd://127.0.0.1:20000/outer/in", target: "etcd://127.0.0.1:20003/outer/in"}
