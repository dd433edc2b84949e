# Every setting, with its default or an example value. Only `routes`, and each
# route's `name`, `source` and `target`, are required.

# The state file records each route's position, the keys that it wrote, its
# conflicts and its quarantine. Only one agent can use it at a time, but
# `kvmirror status` can always read it. `run --state FILE` overrides the path.
state: /var/lib/kvmirror/state.db

log:
  # debug, info, warn or error
  level: info
  # text (logfmt) or json. Default: text on a terminal, otherwise json.
  format: json

# Where the agent serves its API. By default it has only a Unix socket for its
# own user. `socket: none` turns that socket off.
admin:
  # The status page and the API. Commands need the token. On an address that
  # other machines can reach, reading needs it too.
  listen: 127.0.0.1:24081
  token_file: /etc/kvmirror/token
  # Additional host names that clients may use, such as a reverse proxy's.
  hosts: [kvmirror.example.com]
  # For TLS:
  # cert_file: /etc/kvmirror/server.pem
  # key_file: /etc/kvmirror/server.key
  # client_ca_file: /etc/kvmirror/clients-ca.pem

# Probes and metrics, without authentication. They contain no keys or values.
health:
  # Every IPv4 and IPv6 address. 0.0.0.0 is IPv4 only.
  listen: "[::]:24080"

# High availability: several agents run this file, each with its own state file.
# One leads each route, and another takes over `ttl` after it has died. Not for
# SQLite targets, pairs, or routes that share a target.
# The routes are spread over the agents of the highest `priority` that can run them.
# ha: {ttl: 15s, priority: 0}

routes:
    # The name identifies the route in logs, in `status` and in the state file.
  - name: app

    # scheme://host:port,host:port/prefix?option=value
    # `kvmirror backends` lists the schemes and their options. All keys below
    # the prefix are mirrored: /app contains /app/x, but not /apple. Do not put
    # secrets in a URI; refer to them with env:NAME or file:PATH.
    source: etcd://10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379/app
    target: etcd://10.1.0.1:2379,10.1.0.2:2379,10.1.0.3:2379/mirror/app

    # What to do when a key differs and another client wrote the target's value:
    #   source-wins  overwrite the value (default)
    #   target-wins  leave the key alone until both sides are equal again
    #   stop         halt this route
    conflict: source-wins

    # Which target keys to delete when the source does not have them:
    #   owned  the keys that kvmirror wrote or adopted (default)
    #   never  none
    #   all    other clients' keys too
    # Without this setting, a first copy that meets an earlier one asks you about
    # the keys that only the target has.
    # delete: owned

    # Keys can go missing at the source without a reported delete. If more than
    # this many go missing at once or within an hour, their deletes are held.
    # Write a number or a percentage of the mirrored keys; 100% turns the check
    # off. Without this setting, deletes are held when they affect more than 20%
    # and more than 50 keys, or when the source is empty.
    max_delete: 20%

    # `sync -c` exits with 1 if the source has never had a key, because its
    # prefix is probably mistyped. `yes` accepts such a source. Default: no.
    allow_empty: no

    # Rate limits: keys per second and bytes per second written to the target.
    # max_bytes also limits reading from the source, and accepts k, M and G
    # (powers of 1024). Default: no limit. A reload or `kvmirror ctl limit`
    # changes them without restarting the route.
    max_writes: 500
    max_bytes: 2M

    # What the rate limits apply to:
    #   reconcile  first copies and full comparisons (default)
    #   all        live changes too
    limit: reconcile

    # A running route compares both sides again and again, and repairs lost
    # copies and missed changes. These settings adjust that.
    verify:
      # The longest time between two rounds, after which a round also reads all
      # values. Default: 50s to a day, depending on the size of the tree.
      every: 24h
      # Keys per second in regular and requested rounds. Default: 2000 in regular
      # ones, and no limit in requested ones.
      rate: 2000
      # Whether to save and overwrite a newer value at the target, too. With
      # `no`, the key is listed, and you decide.
      repair: no

    # Which keys to copy (default: all). The globs are matched against the key
    # after the source's prefix, and exclude overrides include. Quote them,
    # because * is special in YAML.
    #   *       any bytes within one path segment
    #   **      any bytes, including /
    #   ?       one byte other than /
    #   [a-z]   one byte in the set; [!a-z] is one byte outside it
    #   \       the next byte, literally
    include:
      - "/config/**"
      - "/features/*"
    exclude:
      - "**/*.tmp"

    # Names that ZooKeeper does not allow, if exactly one side is ZooKeeper:
    #   none     quarantine these keys (default)
    #   percent  store the forbidden bytes as %XX in ZooKeeper
    escape: none

    # What a full comparison does with a key that changed only at the target:
    #   repair  treat it as a conflict (default)
    #   keep    leave it until the source changes the key
    drift: repair

    # What to do if the source went back to an older state or was replaced:
    #   hold    write nothing until you decide (default)
    #   follow  make the target equal to it
    #   strict  like hold, and also before a first copy over other data
    # rollback: strict

    # How long to keep deleted values for `undelete`, and values that were saved
    # before they were overwritten. They are in files beside the state file.
    # With "off", none are kept.
    keep_replaced: 30d

    # How to copy source keys that have a lease or session:
    #   keep  so that the copies expire too (default)
    #   drop  as ordinary keys, which never expire after a failover
    #   skip  not at all; earlier copies are deleted
    # See deploy/docs/reference/leases.md.
    leases: keep

    # How long the copies of locks and registrations last while kvmirror is
    # down: 5s to 24h.
    lease_ttl: 60s

    # The value stored at the prefix itself (in ZooKeeper, the data of the
    # prefix's znode): auto (default; copy it unless it is empty or the route
    # has an include), skip, or copy (always).
    prefix_value: auto

    # The counters of sequential names, from ZooKeeper to ZooKeeper:
    #   drop  start at 0 at the target (default)
    #   keep  continue from the source's values
    counters: drop

    # Where a cutover or a failover records, in the stores, which one is primary.
    # The path starts at each store's root. Keys below it are never copied.
    meta_prefix: /.kvmirror

    # Set this to yes after a cutover or a failover if kvmirror has no access to
    # meta_prefix. The route then never writes, even if the state file is lost.
    cut: no

    # Two routes that mirror the same two prefixes in opposite directions are a
    # pair. This setting decides which side wins when both changed a key:
    #   first   the source of the route that is listed first (default)
    #   source  this route's source
    #   target  this route's target
    prefer: first
