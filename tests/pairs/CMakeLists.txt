# Every ordered pair of kinds of stores, on real servers: one test for each pair
# and group of scenarios; and one of all pairs for what they carry.
add_library(kv_pairs STATIC suite.c)
target_link_libraries(kv_pairs PUBLIC kv_integration)
add_executable(pair pair.c mirror.c deletes.c conflict.c outage.c crash.c
  line.c loss.c)
target_link_libraries(pair PRIVATE kv_pairs)
add_executable(carry carry.c)
target_link_libraries(carry PRIVATE kv_pairs)

function(pairs_test name)
  kv_program_test(pairs/${name} integration ${ARGN})
endfunction()

# kvmirror writes to one ZooKeeper address through libzookeeper, and to a list of
# addresses through its own client.
function(zk_list_test source group)
  set(name ${source}-to-zk-list/${group})
  pairs_test(${name} pair ${source} zk ${group})
  set_property(TEST pairs/${name} APPEND PROPERTY ENVIRONMENT "KVTEST_ZK_LIST=1")
endfunction()

# Every pair mirrors. In each other group, each kind is a source and a target at least
# once, which takes less than half as long as all pairs do.
option(KVMIRROR_ALL_PAIRS "Every group of scenarios for every pair of stores" OFF)
set(PAIRS_outage sqlite-to-consul etcd-to-zk zk-to-etcd consul-to-sqlite)
set(PAIRS_crash sqlite-to-sqlite etcd-to-etcd zk-to-zk consul-to-consul)
set(PAIRS_conflict sqlite-to-zk etcd-to-consul zk-to-etcd consul-to-sqlite
  etcd-to-etcd zk-to-zk consul-to-consul)
set(PAIRS_deletes ${PAIRS_conflict})

pairs_test(carry carry)
set(kinds sqlite etcd zk consul)
foreach(group outage crash conflict mirror deletes)
  foreach(source ${kinds})
    foreach(target ${kinds})
      if(KVMIRROR_ALL_PAIRS OR group STREQUAL mirror OR
          ${source}-to-${target} IN_LIST PAIRS_${group})
        pairs_test(${source}-to-${target}/${group}
          pair ${source} ${target} ${group})
        if(target STREQUAL zk AND group MATCHES "outage|crash")
          zk_list_test(${source} ${group})
        endif()
      endif()
    endforeach()
  endforeach()
endforeach()

# Both ends behind `etcd grpc-proxy`, beside another client's watch.
pairs_test(proxy/etcd-to-etcd/outage pair etcd etcd outage)
set_property(TEST pairs/proxy/etcd-to-etcd/outage APPEND PROPERTY ENVIRONMENT
  "KVTEST_ETCD_PROXY=1")

# A folder, with etcd.
foreach(group mirror deletes conflict)
  pairs_test(dir-to-etcd/${group} pair dir etcd ${group})
  pairs_test(etcd-to-dir/${group} pair etcd dir ${group})
endforeach()

# Each kind of target loses its data. The kind of the source does not matter.
foreach(target ${kinds} dir)
  pairs_test(sqlite-to-${target}/loss pair sqlite ${target} loss)
endforeach()

# Each kind of server as a busy source. The kind of the target does not matter.
foreach(source etcd etcd-bumped zk consul)
  pairs_test(${source}-to-etcd/restore
    bash ${CMAKE_CURRENT_SOURCE_DIR}/restore.sh ${source})
endforeach()
foreach(source etcd zk consul)
  pairs_test(${source}-to-etcd/no_doubt
    bash ${CMAKE_CURRENT_SOURCE_DIR}/no_doubt.sh ${source})
  pairs_test(${source}-to-etcd/refill
    bash ${CMAKE_CURRENT_SOURCE_DIR}/refill.sh ${source})
  pairs_test(${source}-to-etcd/delete_never
    bash ${CMAKE_CURRENT_SOURCE_DIR}/delete_never.sh ${source})
endforeach()

# One end behind a line: each kind of server once as source, and once as target.
foreach(pair "etcd zk source" "zk etcd source" "consul sqlite source"
    "sqlite etcd target" "consul zk target" "etcd consul target")
  string(REGEX REPLACE " " ";" pair ${pair})
  list(GET pair 0 source)
  list(GET pair 1 target)
  list(GET pair 2 far)
  pairs_test(${source}-to-${target}/line pair ${source} ${target} line-${far})
endforeach()

# The servers of Debian 14, one pair each way.
foreach(group mirror deletes)
  foreach(pair "zk etcd" "etcd zk")
    string(REPLACE " " "-to-" name ${pair})
    separate_arguments(ends UNIX_COMMAND ${pair})
    pairs_test(next/${name}/${group} pair ${ends} ${group})
    set_property(TEST pairs/next/${name}/${group} APPEND PROPERTY ENVIRONMENT
      "KVTEST_NEXT=1")
  endforeach()
endforeach()
