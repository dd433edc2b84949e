# Several routes in one agent, with one state file. The routes are independent:
# one that is held or cannot reach its servers does not stop the others.
#
# To add, change or remove routes, edit this file and send SIGHUP. The other
# routes keep running. If the file has a mistake, nothing changes.
# SIGUSR1 logs the status of each route.
state: /var/lib/kvmirror/routes.db

routes:
  # One source, two targets.
  - name: config-east
    source: etcd://etcd.hq:2379/config
    target: etcd://etcd.east:2379/config

  - name: config-west
    source: etcd://etcd.hq:2379/config
    target: etcd://etcd.west:2379/config

  # A copy on disk that you can read with the sqlite3 program.
  - name: backup
    source: etcd://etcd.hq:2379/config
    target: sqlite:/var/backups/config.db

  # Two sources, mirrored to different prefixes of one target.
  - name: team-a
    source: sqlite:/srv/team-a/kv.db
    target: etcd://etcd.hq:2379/teams/a

  - name: team-b
    source: sqlite:/srv/team-b/kv.db
    target: etcd://etcd.hq:2379/teams/b
