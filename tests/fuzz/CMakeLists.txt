# Decoders against bytes that nobody sent: libFuzzer, which clang has, whatever
# compiler builds the rest. A run is short, and the same each time; more, by
# hand: fuzz_X -max_total_time=3600 NEW_FOLDER corpus/X
find_program(FUZZ_CLANG clang-22)
set(FUZZ_RUNS 100000 CACHE STRING "Inputs that each fuzz test tries with KVTEST_LONG=1")
set(FUZZ_FLAGS -fsanitize=fuzzer,address,undefined -fno-sanitize-recover=all)
if(FUZZ_CLANG)
  set(probe ${CMAKE_CURRENT_BINARY_DIR}/probe)
  file(WRITE ${probe}.c "#include <stddef.h>\n#include <stdint.h>
int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);
int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n) { return p && n > 9; }")
  execute_process(COMMAND ${FUZZ_CLANG} ${FUZZ_FLAGS} -o ${probe} ${probe}.c
    RESULT_VARIABLE FUZZ_MISSING OUTPUT_QUIET ERROR_QUIET)
else()
  set(FUZZ_MISSING 1)
endif()

# fuzz_test(NAME RUNS SOURCE... -lLIBRARY...): NAME.c with the sources, which are
# compiled anew so that the fuzzer sees their branches. Generated ones are given
# by their whole path.
function(fuzz_test name runs)
  if(NOT FUZZ_MISSING STREQUAL 0)
    kv_test(fuzz/${name} fuzz sh -c
      "echo 'SKIP: clang-22 with libFuzzer (-fsanitize=fuzzer) is missing' && exit 77")
    add_custom_target(${name}) # tests/run.sh builds it by name
    return()
  endif()
  if(NOT "$ENV{KVTEST_LONG}" STREQUAL 1)
    math(EXPR runs "${runs} / 3")
  endif()
  set(libraries ${ARGN})
  list(FILTER libraries INCLUDE REGEX "^-l")
  list(FILTER ARGN EXCLUDE REGEX "^-l")
  list(TRANSFORM ARGN PREPEND ${PROJECT_SOURCE_DIR}/ REGEX "^[^/]"
    OUTPUT_VARIABLE sources)
  set(out ${CMAKE_CURRENT_BINARY_DIR}/bin/${name})
  # One file at a time, which ccache can cache.
  set(objects)
  foreach(source ${CMAKE_CURRENT_SOURCE_DIR}/${name}.c ${sources})
    get_filename_component(file ${source} NAME)
    list(APPEND objects ${out}.${file}.o)
    add_custom_command(OUTPUT ${out}.${file}.o
      COMMAND ${CMAKE_C_COMPILER_LAUNCHER} ${FUZZ_CLANG} -std=gnu23 -D_GNU_SOURCE -g -O1
        ${FUZZ_FLAGS} -I${PROJECT_SOURCE_DIR} -I${ETCD_GEN} -o ${out}.${file}.o -c ${source}
      DEPENDS ${source} ${FUZZ_HEADERS} VERBATIM)
  endforeach()
  add_custom_command(OUTPUT ${out}
    COMMAND ${FUZZ_CLANG} ${FUZZ_FLAGS} -o ${out} ${objects} ${libraries}
    DEPENDS ${objects}
    COMMENT "Fuzzer ${name}" VERBATIM)
  add_custom_target(${name} ALL DEPENDS ${out})
  add_dependencies(${name} kv_etcd_proto)
  # As inputs, not as a folder: what is found does not go into the tree.
  file(GLOB corpus CONFIGURE_DEPENDS corpus/${name}/*)
  list(JOIN corpus "," corpus)
  file(WRITE ${out}.corpus "${corpus}")
  # What a fuzzer ends with by itself, 77, would count as skipped.
  kv_test(fuzz/${name} fuzz ${out} -error_exitcode=1 -seed=1 -runs=${runs}
    -timeout=10 -max_len=1024 -verbosity=0 -seed_inputs=@${out}.corpus
    -artifact_prefix=${out}-)
endfunction()

file(GLOB_RECURSE FUZZ_HEADERS CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/store/*.h
  ${PROJECT_SOURCE_DIR}/conf/*.h ${PROJECT_SOURCE_DIR}/agent/rules/*.h
  ${CMAKE_CURRENT_SOURCE_DIR}/*.h)
file(MAKE_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/bin)
set(BASE store/base/text/err_text.c store/base/mem.c store/base/slice.c
  store/base/status.c store/base/text/decimal.c store/base/text/percent.c
  store/base/text/file_encoding.c -lcrypto)
fuzz_test(fuzz_zk_frame ${FUZZ_RUNS} ${BASE} store/zookeeper/client/jute.c
  store/zookeeper/client/zk_proto.c store/zookeeper/client/zk_frame.c)
fuzz_test(fuzz_zk_conn ${FUZZ_RUNS} ${BASE} store/base/sched.c
  store/zookeeper/client/jute.c store/zookeeper/client/zk_proto.c store/zookeeper/client/zk_frame.c
  store/zookeeper/client/zk_conn.c store/zookeeper/client/zk_conn_call.c
  store/zookeeper/client/zk_conn_receive.c store/zookeeper/client/zk_conn_auth.c)
fuzz_test(fuzz_glob ${FUZZ_RUNS} ${BASE} store/base/text/shown.c conf/glob.c
  agent/rules/filter.c)
fuzz_test(fuzz_uri ${FUZZ_RUNS} ${BASE} store/uri.c store/base/text/no_scheme.c
  store/base/text/host.c)
fuzz_test(fuzz_options 20000 ${BASE} store/base/options.c store/base/text/duration.c
  store/base/text/relative_path.c store/base/text/shown.c)
# libyaml is not seen by the fuzzer, and slow.
fuzz_test(fuzz_conf 5000 ${BASE} conf/conf.c conf/conf_route.c conf/settings.c conf/glob.c
  conf/expand.c conf/listen.c conf/load.c conf/mistakes.c conf/tree.c store/base/options.c
  conf/lint.c conf/suggest.c store/base/files/path.c store/base/text/no_scheme.c
  store/base/text/host.c store/base/text/no_break.c store/base/text/relative_path.c
  store/base/text/duration.c store/base/text/shell_word.c store/base/text/shown.c -lyaml)
fuzz_test(fuzz_consul_names ${FUZZ_RUNS} ${BASE} store/consul/read/consul_names.c -ljansson)
fuzz_test(fuzz_consul_txn ${FUZZ_RUNS} ${BASE} store/consul/client/consul_txn.c
  store/consul/client/consul_buf.c store/base/text/base64.c -ljansson)
fuzz_test(fuzz_consul_session ${FUZZ_RUNS} ${BASE} store/consul/read/consul_session.c
  store/consul/client/consul_buf.c store/base/hash.c store/base/text/base64.c -ljansson -lxxhash)
fuzz_test(fuzz_grpc_frame ${FUZZ_RUNS} ${BASE} store/etcd/client/grpc_frame.c
  store/base/protobuf.c)
fuzz_test(fuzz_etcd_events 50000 ${BASE} store/calls/page.c
  store/etcd/watch/etcd_events.c store/etcd/client/etcd_keys.c store/etcd/client/etcd_pb.c
  store/etcd/client/grpc_frame.c store/base/protobuf.c ${ETCD_GEN}/etcd.pb-c.c -lprotobuf-c)
fuzz_test(fuzz_zk_read ${FUZZ_RUNS} ${BASE} store/zookeeper/client/jute.c
  store/zookeeper/client/zk_proto.c store/zookeeper/client/zk_read.c)
fuzz_test(fuzz_zk_attrs ${FUZZ_RUNS} ${BASE} store/zookeeper/client/jute.c
  store/zookeeper/client/zk_proto.c store/zookeeper/client/zk_attrs.c)
file(GLOB DOCUMENT CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/store/document/*.c)
list(FILTER DOCUMENT EXCLUDE REGEX "/warnings\\.c$") # it only logs
fuzz_test(fuzz_document 20000 ${BASE} ${DOCUMENT} store/base/text/base64.c
  store/base/text/no_break.c -lyaml -ljansson)
fuzz_test(fuzz_snapshot ${FUZZ_RUNS} ${BASE} store/file/snapshot/bolt.c
  store/file/snapshot/database.c store/file/snapshot/record.c store/base/protobuf.c)
