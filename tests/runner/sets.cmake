# Which run of tests/run.sh has which tests, by patterns for their names. Each
# test gets the label "basic", "extended" or "long", and some also get "quick".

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

# These extended tests start the program hundreds of times. They use the release build,
# which needs a third of the CPU time, unless KVTEST_LONG=1 is set when CMake runs. The
# exceptions keep the sanitizers on each command, each backend and each kind of fault.
set(UNSANITIZED_TESTS "(integration|pairs|released/middle)/.*")
set(UNSANITIZED_EXCEPT
  "pairs/zk-to-etcd/(conflict|deletes|line|outage|refill|restore)"
  "integration/test_(cli_.*|inspect|dry_run|file_source|dir_mirror|out_of_memory)"
  "integration/test_(cutover|failover_etcd|rejoin|ha_faults_etcd|two_way|shared_target)"
  "integration/test_(heals|verify|undelete|small_disk|full_etcd|strays_.*|lease_(etcd|zk|consul))"
  "integration/test_(cut_etcd|consul_(partition|garbled|restored)|zk_(sasl|hidden|refused))"
  "integration/test_backend_guide") # it links the objects of its build

# These are extended tests only if KVTEST_LONG=1 is set when CMake runs.
set(LONG_RUN_TESTS
  # Another test runs the same scenario with another server, or with other seeds.
  "conformance/((zks|zk3|zk39)/server|zks/lease|(zk34|zk39|zk_digest)/lock)"
  "tsan/test_sqlite_(disk|history)"
  "integration/test_(zk_writing_tls|ha_faults_(consul|zk)|drill_(consul|zk)|failover_consul)"
  "pairs/(etcd-to-zk/outage|zk-to-zk-list/crash|etcd-bumped-to-etcd/restore|next/.*/deletes)"
  "pairs/(etcd-to-etcd|zk-to-zk|consul-to-consul)/(conflict|deletes)"
  "pairs/(sqlite-to-(etcd|consul)|etcd-to-(sqlite|zk)|zk-to-(sqlite|consul)|consul-to-(etcd|zk))/mirror"
  "simulation/(seeds|walk)-2"
  # Searches for planted bugs that take hundreds of seeds.
  "simulation/plant-(early-report|endless-drift|overtakes|unsaved-ha)"
  "simulation/(ha-plant-.*|pair-plant-blind_watch)"
  "simulation/walk-plant-(dropped-delete|stale-look|unsure-given-up)"
  # Large loads, and random actions.
  "integration/test_(fanout|large_writes|restart_load|zk_many|etcd_catch_up)"
  "integration/test_(lease_storms|etcd_history_advice)"
  # Whole systems around kvmirror, and the scripts that make a release.
  "integration/test_patroni"
  "deploy/test_(cluster|release|release_folder)")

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
  matches_any(is_long ${name} ${LONG_RUN_TESTS})
  if(is_long AND NOT "$ENV{KVTEST_LONG}" STREQUAL "1")
    set(labels long)
  endif()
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
