# consul.bash: what make_consul.sh and test_released_consul.sh share. Source it
# in place of lib.sh.
. "$(dirname "$0")/servers.bash"
need_consul

# A snapshot has the ID of its node.
consul_start c 'node_id = "11111111-2222-3333-4444-555555555555"'

put_in_dc() { equal "put $1" true "$(consul_call c PUT "/v1/kv$1" "$2")"; }
dc_has() { [ "$(consul_call c GET "/v1/kv$1?raw")" = "$2" ]; }
