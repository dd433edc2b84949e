# The store library. The agent links its parts as static libraries; everybody
# else links them as one, kvstore, which shows only what store/kvstore.map names.
find_program(PROTOC_C NAMES protoc-c REQUIRED)

set(CMAKE_POSITION_INDEPENDENT_CODE ON) # for kvstore

kv_library(kv_base base/*.c base/*/*.c)
target_link_libraries(kv_base PUBLIC PkgConfig::UV PkgConfig::XXHASH PkgConfig::OPENSSL
  Threads::Threads)
kv_library(kv_store *.c calls/*.c internal/*.c lock/*.c relist/*.c watch/*.c
  EXCEPT "/backends\\.c$")
target_link_libraries(kv_store PUBLIC kv_base)
kv_library(kv_net net/*.c)
target_link_libraries(kv_net PUBLIC kv_base)
kv_library(kv_sqlite sqlite/*.c)
target_link_libraries(kv_sqlite PUBLIC kv_store PkgConfig::SQLITE)
kv_library(kv_document document/*.c)
target_link_libraries(kv_document PUBLIC kv_base PkgConfig::YAML)
kv_library(kv_dir dir/*.c dir/*/*.c)
target_link_libraries(kv_dir PUBLIC kv_store kv_document PkgConfig::GIT2)
kv_library(kv_file file/*.c file/*/*.c)
target_link_libraries(kv_file PUBLIC kv_store kv_document)

# etcd's messages: generated code is not held to our warnings.
set(ETCD_PROTO ${CMAKE_CURRENT_SOURCE_DIR}/etcd/etcd.proto)
set(ETCD_GEN ${PROJECT_BINARY_DIR}/generated/store/etcd)
set(ETCD_GEN ${ETCD_GEN} PARENT_SCOPE)
add_custom_command(OUTPUT ${ETCD_GEN}/etcd.pb-c.c ${ETCD_GEN}/etcd.pb-c.h
  COMMAND ${CMAKE_COMMAND} -E make_directory ${ETCD_GEN}
  COMMAND ${PROTOC_C} --c_out=${ETCD_GEN} -I${CMAKE_CURRENT_SOURCE_DIR}/etcd ${ETCD_PROTO}
  DEPENDS ${ETCD_PROTO})
add_library(kv_etcd_proto STATIC ${ETCD_GEN}/etcd.pb-c.c)
target_compile_options(kv_etcd_proto PRIVATE -w)
target_include_directories(kv_etcd_proto SYSTEM PUBLIC ${ETCD_GEN})
target_link_libraries(kv_etcd_proto PUBLIC PkgConfig::PROTOBUFC)
kv_library(kv_etcd etcd/*.c etcd/*/*.c)
set_property(SOURCE etcd/client/grpc.c PROPERTY COMPILE_DEFINITIONS
  KVMIRROR_VERSION="${PROJECT_VERSION}") # for its user agent
target_link_libraries(kv_etcd PUBLIC kv_store kv_net kv_etcd_proto PkgConfig::NGHTTP2)

# ZooKeeper: libzookeeper_mt comes without a pkg-config file.
find_path(ZOOKEEPER_INCLUDE zookeeper/zookeeper.h REQUIRED)
find_library(ZOOKEEPER_MT zookeeper_mt REQUIRED)
kv_library(kv_zookeeper zookeeper/*.c zookeeper/*/*.c)
target_link_libraries(kv_zookeeper PUBLIC kv_store kv_net ${ZOOKEEPER_MT} PkgConfig::SASL)
target_include_directories(kv_zookeeper SYSTEM PUBLIC ${ZOOKEEPER_INCLUDE})
target_compile_definitions(kv_zookeeper PRIVATE THREADED)

kv_library(kv_consul consul/*.c consul/*/*.c)
target_link_libraries(kv_consul PUBLIC kv_store kv_net PkgConfig::CURL PkgConfig::JANSSON)

kv_library(kv_client backends.c client/*.c)
target_link_libraries(kv_client PUBLIC kv_sqlite kv_dir kv_file kv_etcd kv_zookeeper kv_consul)

# ---- kvstore: all of it as one library ----------------------------------------
set(KVSTORE_MAP ${CMAKE_CURRENT_SOURCE_DIR}/kvstore.map)
add_library(kvstore SHARED)
add_library(kvstore::kvstore ALIAS kvstore)
foreach(part kv_client kv_sqlite kv_dir kv_file kv_etcd kv_etcd_proto kv_zookeeper kv_consul kv_net
    kv_document kv_store kv_base)
  target_sources(kvstore PRIVATE $<TARGET_OBJECTS:${part}>)
endforeach()
target_link_libraries(kvstore PRIVATE PkgConfig::UV PkgConfig::XXHASH Threads::Threads
  PkgConfig::OPENSSL PkgConfig::SQLITE PkgConfig::PROTOBUFC PkgConfig::NGHTTP2
  ${ZOOKEEPER_MT} PkgConfig::SASL PkgConfig::CURL PkgConfig::JANSSON PkgConfig::YAML
  PkgConfig::GIT2)
set_target_properties(kvstore PROPERTIES LINKER_LANGUAGE C)
target_link_options(kvstore PRIVATE -Wl,--version-script=${KVSTORE_MAP} -Wl,-Bsymbolic-functions)
# The thread of a name lookup may still run after dlclose().
target_link_options(kvstore PRIVATE -Wl,-z,nodelete)
set_target_properties(kvstore PROPERTIES LINK_DEPENDS ${KVSTORE_MAP} SOVERSION ${KVSTORE_ABI})
target_include_directories(kvstore INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>
  $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}/kvstore>)

set(KVSTORE_HEADERS store/store.h store/uri.h store/client.h store/backends.h store/history.h
  store/base/base.h store/base/key_lease.h store/base/mem.h store/base/option_value.h store/base/sched.h store/base/slice.h
  store/base/status.h
  # included by store.h
  store/caps.h store/counters.h store/lease.h store/mirror.h store/pair.h store/place.h
  store/request.h store/resume.h store/scan.h store/write.h
  # for backends
  store/store_ops.h store/relist.h store/base/options.h store/base/share.h store/base/worker.h)
foreach(header ${KVSTORE_HEADERS})
  get_filename_component(folder ${header} DIRECTORY)
  install(FILES ${PROJECT_SOURCE_DIR}/${header} COMPONENT dev
    DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/kvstore/${folder})
endforeach()
install(TARGETS kvstore EXPORT kvstore COMPONENT lib
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT lib NAMELINK_COMPONENT dev)
install(EXPORT kvstore NAMESPACE kvstore:: FILE kvstore-config.cmake COMPONENT dev
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/kvstore)
include(CMakePackageConfigHelpers)
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/kvstore-config-version.cmake
  COMPATIBILITY AnyNewerVersion) # the documented calls stay
file(RELATIVE_PATH KVSTORE_UP /p/${CMAKE_INSTALL_LIBDIR}/pkgconfig /p)
string(REGEX REPLACE "/$" "" KVSTORE_UP "${KVSTORE_UP}")
configure_file(kvstore.pc.in kvstore.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/kvstore-config-version.cmake COMPONENT dev
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/kvstore)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/kvstore.pc COMPONENT dev
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
