# One suite for every backend.
file(GLOB CONFORMANCE CONFIGURE_DEPENDS *.c)
add_executable(conformance ${CONFORMANCE})
target_link_libraries(conformance PRIVATE kv_fixtures kv_sqlite kv_etcd
  kv_consul kv_zookeeper kv_dir
  PkgConfig::CMOCKA)

# These groups stop, freeze or wipe their server, so each is a test of its own. All
# others share one server in the test conformance/BACKEND/data.
set(OWN_SERVER watch server lock lease share)

# conformance_tests(BACKEND GROUP...)
function(conformance_tests backend)
  set(sharing "")
  foreach(group ${ARGN})
    if(group IN_LIST OWN_SERVER)
      kv_test(conformance/${backend}/${group} conformance conformance ${backend} ${group})
    else()
      list(APPEND sharing ${group})
    endif()
  endforeach()
  if(sharing)
    list(JOIN sharing "," groups)
    kv_test(conformance/${backend}/data conformance conformance ${backend} ${groups})
  endif()
endfunction()

conformance_tests(sqlite open single keys scan write fan calls fence watch lock lease share)
conformance_tests(sqlite_history single keys scan write fence watch lock)
conformance_tests(dir open single keys scan write fan calls watch)
conformance_tests(etcd open single keys scan write fan calls fence watch server lock lease share)
conformance_tests(etcds open single keys scan write calls watch server lock lease share)
conformance_tests(etcd_auth single write calls fence watch server)
conformance_tests(etcd3 write fan watch server)
conformance_tests(etcd35 open single keys scan write calls watch server lock lease share)
# Through `etcd grpc-proxy`, beside another client's watch.
conformance_tests(etcd_proxy open single keys scan write fan calls fence watch server lock lease share)
conformance_tests(consul open single keys scan write fan calls fence watch server lock lease share)
conformance_tests(consuls single scan write watch share)
conformance_tests(consul_acl single scan write fence watch share)
conformance_tests(zk open single keys scan write fan calls fence watch server lock lease share)
conformance_tests(zk_general single keys scan fan watch share)
# zks reads in the general way, too.
conformance_tests(zks write calls server lease)
conformance_tests(zk_digest single write watch lock)
conformance_tests(zk3 write fan watch server lock lease)
conformance_tests(zk34 single keys scan write watch lock lease share)
conformance_tests(zk39 single scan write fan watch server lock lease share)
