# Which run of tests/run.sh has which tests, by patterns for their names. Each
# test gets the label "basic" or "extended", and some also get "quick".

# tests/run.sh. These tests must work with build-asan alone.
set(BASIC_TESTS
  "(unit|released|runner|gates)/.*"
  "simulation/(fake|echo|given|replay|stories-.*|.*-sanitized)"
  "conformance/(etcd|zk|consul)/.*"
  # Each kind of store is a source once, and a target once.
  "pairs/(zk-to-etcd|etcd-to-consul|consul-to-sqlite|sqlite-to-zk)/mirror"
  "pairs/(dir-to-etcd|etcd-to-dir)/mirror"
  "pairs/etcd-to-etcd/crash"
  "integration/test_(migration|readme|cli_sync_file)")
set(BASIC_EXCEPT
  "gates/(tidy|scripts)"
  "released/middle/.*"
  "unit/test_(state_crash|state_damage|sqlite_history)"
  "simulation/stories-ha_(cost|team|pause)")

# tests/run.sh --quick. None of these tests starts a server.
set(QUICK_TESTS
  "(unit|released|runner|gates)/.*"
  "simulation/(fake|echo|replay|stories-.*|.*-sanitized)"
  "conformance/sqlite/.*")
set(QUICK_EXCEPT ${BASIC_EXCEPT}
  "released/test_released_(etcd|consul|situations)"
  "unit/test_sqlite_disk")

# These extended tests start the program hundreds of times, or give it much work. They
# use the release build, which needs a third of the CPU time, unless KVTEST_LONG=1 is
# set when CMake runs. Shorter tests run the same commands with the sanitizers.
set(UNSANITIZED_TESTS
  "pairs/.*"
  "released/middle/.*"
  "integration/test_(alerts|certificates|edits|fanout|few_bytes|large_writes|layouts|left_out)"
  "integration/test_(losses|marks|moved_name|names|numbers|patroni|rehearsal|remedies|rest)"
  "integration/test_(restart_load|restore|rights|route_names|secret_files|undo_deletes)"
  "integration/test_(disaster_recovery|drill_.*|ensemble_zk|standby_zk|two_way_relist)"
  "integration/test_(cutover_group|failover_(consul|zk)|ha_faults_(consul|zk)|ha_steer)"
  "integration/test_(lease_storms|shared_(handover|leases)|consul_(proxies|rights))"
  "integration/test_etcd_(catch_up|first_copy|history_advice|past|snapshot)"
  "integration/test_zk_(counters|parents|queue|restored|session_limit)")
set(UNSANITIZED_EXCEPT "pairs/zk-to-etcd/(conflict|deletes|line|outage|refill|restore)")

# matches_any(OUT NAME PATTERN...)
function(matches_any out name)
  set(${out} FALSE PARENT_SCOPE)
  foreach(pattern ${ARGN})
    if(name MATCHES "^${pattern}$")
      set(${out} TRUE PARENT_SCOPE)
    endif()
  endforeach()
endfunction()

# set_of(OUT NAME): "basic" or "extended".
function(set_of out name)
  matches_any(is_listed ${name} ${BASIC_TESTS})
  matches_any(is_excepted ${name} ${BASIC_EXCEPT})
  if(is_listed AND NOT is_excepted)
    set(${out} basic PARENT_SCOPE)
  else()
    set(${out} extended PARENT_SCOPE)
  endif()
endfunction()

# add_to_sets(NAME)
function(add_to_sets name)
  set_of(labels ${name})
  matches_any(is_listed ${name} ${QUICK_TESTS})
  matches_any(is_excepted ${name} ${QUICK_EXCEPT})
  if(is_listed AND NOT is_excepted)
    list(APPEND labels quick)
  endif()
  set_property(TEST ${name} APPEND PROPERTY LABELS ${labels})
endfunction()

# is_unsanitized(OUT NAME)
function(is_unsanitized out name)
  matches_any(is_listed ${name} ${UNSANITIZED_TESTS})
  matches_any(is_excepted ${name} ${UNSANITIZED_EXCEPT})
  if(is_listed AND NOT is_excepted AND NOT "$ENV{KVTEST_LONG}" STREQUAL "1")
    set(${out} TRUE PARENT_SCOPE)
  else()
    set(${out} FALSE PARENT_SCOPE)
  endif()
endfunction()
