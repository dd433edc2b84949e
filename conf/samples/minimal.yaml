# One route.
#
#   kvmirror check minimal.yaml
#   kvmirror run -c minimal.yaml
#
# Without `state`, the state file is created in $XDG_STATE_HOME/kvmirror (or
# ~/.local/state/kvmirror).
routes:
  - name: app
    source: etcd://127.0.0.1:2379/app
    target: sqlite:/var/lib/kvmirror/app.db
