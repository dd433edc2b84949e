# The keys of the Secret `kvmirror` are mounted as files in /run/secrets/kvmirror:
# etcds://etcd:2379/app?user=mirror&password=file:/run/secrets/kvmirror/etcd
state: /var/lib/kvmirror/state.db
routes:
  - name: app
    source: etcd://etcd-a:2379/app
    target: etcd://etcd-b:2379/app
