# What run.sh measures with; no test of ctest's.
file(GLOB BENCH CONFIGURE_DEPENDS client/*.c)
add_executable(kvbench ${BENCH})
target_link_libraries(kvbench PRIVATE kv_sqlite kv_etcd kv_zookeeper
  kv_consul kv_fixtures)
