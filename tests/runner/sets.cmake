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
