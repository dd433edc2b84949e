# One suite, every backend: a test a backend and group, so that each has its
# own time in the output.
file(GLOB CONFORMANCE CONFIGURE_DEPENDS *.c)
add_executable(conformance ${CONFORMANCE})
target_link_libraries(conformance PRIVATE kv_fixtures kv_sqlite kv_etcd
  kv_consul kv_zookeeper kv_dir
  PkgConfig::CMOCKA)

set(GROUPS open single keys scan write watch fan calls server lock lease share)
foreach(backend sqlite etcd etcds etcd_auth etcd3 etcd35 consul consuls consul_acl
  zk zk_general zks zk34 zk_digest zk3)
  foreach(group ${GROUPS})
    if(backend STREQUAL etcd_auth AND group MATCHES "open|scan|keys|lock|lease|share")
      continue()
    endif()
    if(backend MATCHES "^(zk_general|zk34)$" AND group MATCHES "open|calls")
      continue()
    endif()
    # zks reads in the general way, too.
    if(backend STREQUAL zk_general AND group MATCHES "write|server|lock|lease")
      continue()
    endif()
    if(backend STREQUAL zks AND NOT group MATCHES "write|calls|server|lease")
      continue()
    endif()
    if(backend STREQUAL zk_digest AND
        NOT group MATCHES "single|write|watch|lock")
      continue()
    endif()
    if(group STREQUAL fan AND NOT backend MATCHES
        "^(sqlite|etcd|etcd3|consul|zk|zk_general|zk3)$")
      continue()
    endif()
    if(backend MATCHES "^(etcd3|zk3)$" AND
        NOT group MATCHES "write|watch|fan|server|lock|lease")
      continue()
    endif()
    if(backend STREQUAL etcd3 AND group MATCHES "lock|lease")
      continue()
    endif()
    if(backend MATCHES "^consul(s|_acl)$" AND
        group MATCHES "open|keys|calls|server|lock|lease")
      continue()
    endif()
    if(backend STREQUAL zk34 AND group STREQUAL server)
      continue()
    endif()
    if(backend STREQUAL sqlite AND group STREQUAL server)
      continue()
    endif()
    kv_test(conformance/${backend}/${group} conformance
      $<TARGET_FILE:conformance> ${backend} ${group})
  endforeach()
endforeach()

foreach(backend sqlite etcd etcd_auth consul consul_acl zk)
  kv_test(conformance/${backend}/fence conformance
    $<TARGET_FILE:conformance> ${backend} fence)
endforeach()

# Through `etcd grpc-proxy`, beside another client's watch.
foreach(group ${GROUPS} fence)
  kv_test(conformance/etcd_proxy/${group} conformance
    $<TARGET_FILE:conformance> etcd_proxy ${group})
endforeach()

# A folder has no server, locks or leases.
foreach(group open single keys scan write watch fan calls)
  kv_test(conformance/dir/${group} conformance
    $<TARGET_FILE:conformance> dir ${group})
endforeach()

foreach(group single keys scan write watch lock fence)
  kv_test(conformance/sqlite_history/${group} conformance
    $<TARGET_FILE:conformance> sqlite_history ${group})
endforeach()

# ZooKeeper of Debian 14.
foreach(group single scan write watch fan server lock lease share)
  kv_test(conformance/zk39/${group} conformance
    $<TARGET_FILE:conformance> zk39 ${group})
endforeach()
