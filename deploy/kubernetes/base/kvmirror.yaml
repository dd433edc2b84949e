# The keys of the Secret `kvmirror` are mounted as files in /run/secrets/kvmirror:
# etcds://etcd:2379/app?user=mirror&password=file:/run/secrets/kvmirror/etcd
state: /var/lib/kvmirror/state.db
routes:
  - name: app
    source: etcd://etcd-a:2379/app
    target: etcd://etcd-b:2379/app
    # With a state volume, use strict. The dev overlay has none, so each of its new
    # pods could wait for you.
    # Copied locks would never expire after a failover. With skip, a cutover does
    # not wait for lock holders.
