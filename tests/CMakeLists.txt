# The tests. One executable a file in unit/, linked with everything; lib/ holds
# what tests share, fixtures/ what starts real servers. Labels: unit, fuzz,
# conformance, simulation, integration, page, gates, deploy, tsan, runner, and those
# of runner/sets.cmake. A test that cannot run here prints "SKIP: REASON" and exits
# with 77.
pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)

file(GLOB FIXTURES CONFIGURE_DEPENDS fixtures/*.c)
add_library(kv_fixtures STATIC ${FIXTURES})
target_link_libraries(kv_fixtures PUBLIC kv_base ${ZOOKEEPER_MT}
  PkgConfig::CURL)
target_include_directories(kv_fixtures SYSTEM PUBLIC ${ZOOKEEPER_INCLUDE})
# THREADED: libzookeeper_mt's header then shows the calls that wait.
target_compile_definitions(kv_fixtures PUBLIC THREADED PRIVATE
  KVTEST_FIXTURES="${CMAKE_CURRENT_SOURCE_DIR}/fixtures"
  KVTEST_CONSUL="${CMAKE_BINARY_DIR}/consul-bin/consul")

# What shell tests need beside the program.
file(GLOB TOOLS CONFIGURE_DEPENDS tools/*.c)
foreach(source ${TOOLS})
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE kv_fixtures)
endforeach()

file(GLOB TEST_LIB CONFIGURE_DEPENDS lib/*.c)
if(TEST_LIB)
  add_library(kv_testlib STATIC ${TEST_LIB})
  target_link_libraries(kv_testlib PUBLIC kv_agent kv_client kv_sqlite kv_etcd kv_zookeeper kv_consul PkgConfig::CMOCKA)
else()
  add_library(kv_testlib INTERFACE)
  target_link_libraries(kv_testlib INTERFACE kv_agent kv_client kv_sqlite kv_etcd kv_zookeeper kv_consul PkgConfig::CMOCKA)
endif()

# Temporary files go into the build folder, unless its path needs quoting.
set(KVTEST_TMPDIR ${CMAKE_BINARY_DIR}/test-tmp)
if(KVTEST_TMPDIR MATCHES "[^-A-Za-z0-9_./]")
  # Tests put their paths into URIs, settings and commands without quoting them.
  set(KVTEST_TMPDIR /var/tmp)
endif()
file(MAKE_DIRECTORY ${KVTEST_TMPDIR})

# What takes long to make, and outlives the build folder.
if(NOT "$ENV{XDG_CACHE_HOME}" STREQUAL "")
  set(KVTEST_CACHE $ENV{XDG_CACHE_HOME}/kvmirror-tests)
else()
  set(KVTEST_CACHE $ENV{HOME}/.cache/kvmirror-tests)
endif()

include(runner/sets.cmake)
include(runner/schedule.cmake)

# After this long a test counts as hung. It says nothing about speed: on a busy
# machine a test gets a tenth of a processor.
set(HUNG_SECONDS 3000)

# kv_test(NAME LABEL COMMAND...)
function(kv_test name label)
  add_test(NAME ${name} COMMAND ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT ${HUNG_SECONDS}
    SKIP_RETURN_CODE 77 ENVIRONMENT "TMPDIR=${KVTEST_TMPDIR}"
    ENVIRONMENT_MODIFICATION "PATH=path_list_prepend:${KVTEST_CACHE}/bin")
  add_to_sets(${name})
  schedule_test(${name})
endfunction()

set(KVMIRROR_RELEASE_BINARY "" CACHE FILEPATH
  "The program in a release build with tests, for crash loops (default: this build's)")

# kv_program_test(NAME LABEL COMMAND...): a test that runs kvmirror and the tools,
# with the environment that fixtures/lib.sh describes. What is started often is
# quicker without sanitizers, but the basic tests make do with one build.
function(kv_program_test name label)
  set_of(set ${name})
  set(fast ${PROJECT_BINARY_DIR})
  if(KVMIRROR_RELEASE_BINARY AND set STREQUAL "extended")
    get_filename_component(fast ${KVMIRROR_RELEASE_BINARY} DIRECTORY)
  endif()
  is_unsanitized(is_fast ${name})
  set(program $<IF:$<BOOL:${is_fast}>,${fast}/kvmirror,$<TARGET_FILE:kvmirror>>)
  kv_test(${name} ${label} ${ARGN})
  set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT
    "KVMIRROR=${program}" "KVMIRROR_RELEASE=${fast}/kvmirror"
    "ZKHAND=${fast}/tests/zkhand" "NETLINE=${fast}/tests/netline"
    "KVTEST_CONSUL=${CMAKE_BINARY_DIR}/consul-bin/consul")
endfunction()

# find_tests(OUT PATTERN): the matching files in all subfolders. They are sorted
# by name, so that the order of the tests does not depend on their folders.
function(find_tests out pattern)
  file(GLOB_RECURSE files CONFIGURE_DEPENDS ${pattern})
  list(TRANSFORM files REPLACE "^.*/([^/]+)$" "\\1|\\0")
  list(SORT files)
  list(TRANSFORM files REPLACE "^[^|]+[|](.*)$" "\\1")
  set(${out} ${files} PARENT_SCOPE)
endfunction()

add_library(sqlite_setup OBJECT unit/sqlite_setup.c)
target_link_libraries(sqlite_setup PUBLIC PkgConfig::SQLITE)

find_tests(UNIT_TESTS unit/test_*.c)
foreach(source ${UNIT_TESTS})
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE kv_testlib)
  if(name MATCHES "^test_(route_|admission|silence|journal_lead)")
    # Over the played stores of the simulation.
    target_link_libraries(${name} PRIVATE sim_core)
  endif()
  if(NOT name STREQUAL "test_state_lists") # it reads SQLite's memory statistics
    target_link_libraries(${name} PRIVATE sqlite_setup)
  endif()
  if(name STREQUAL "test_dir_owner")
    # It gives files to other users.
    kv_test(unit/${name} unit
      bash ${CMAKE_CURRENT_SOURCE_DIR}/runner/prefer-root.sh $<TARGET_FILE:${name}>)
  else()
    kv_test(unit/${name} unit ${name})
  endif()
endforeach()

target_compile_definitions(test_route_scripts PRIVATE
  KVTEST_STORIES="${PROJECT_SOURCE_DIR}/tests/unit/route/stories")
target_compile_definitions(test_state_upgrade PRIVATE
  KVTEST_SCHEMA_13="${PROJECT_SOURCE_DIR}/tests/unit/state/schema_13.sql")

# Calls that these tests make fail.
target_link_options(test_resolve PRIVATE -Wl,--wrap=getaddrinfo)
foreach(call state_stamp_load state_stamp_save state_record_take)
  target_link_options(test_journal_lead PRIVATE -Wl,--wrap=${call})
endforeach()
foreach(call openat stat fstat fstatat faccessat realpath readdir pread write
    close fsync syncfs mkdirat renameat renameat2 unlinkat fgetxattr fstatfs
    usleep clock_gettime inotify_init1 inotify_add_watch)
  target_link_options(test_dir_faults PRIVATE -Wl,--wrap=${call})
endforeach()

# The same tests of whatever has a thread, from a build with ThreadSanitizer
# (which some kernels' address layout confuses: setarch -R).
set(KVMIRROR_TSAN_DIR "" CACHE PATH "A build with -fsanitize=thread to test, too")
if(KVMIRROR_TSAN_DIR)
  foreach(source ${UNIT_TESTS})
    get_filename_component(name ${source} NAME_WE)
    if(name MATCHES "^test_(client|mailbox|resolve|worker|sched|sqlite_.*)$")
      kv_test(tsan/${name} tsan
        setarch -R ${KVMIRROR_TSAN_DIR}/tests/${name})
    endif()
  endforeach()
  # libzookeeper's threads.
  kv_test(tsan/test_zk_writing tsan
    setarch -R ${KVMIRROR_TSAN_DIR}/tests/integration/test_zk_writing)
  set_property(TEST tsan/test_zk_writing APPEND PROPERTY ENVIRONMENT
    "TSAN_OPTIONS=second_deadlock_stack=1:halt_on_error=1:suppressions=${CMAKE_CURRENT_SOURCE_DIR}/fixtures/tsan_zookeeper.supp")
endif()

foreach(name test_fail test_summary test_sets test_other_systems test_chosen_etcd)
  kv_test(runner/${name} runner
    bash ${CMAKE_CURRENT_SOURCE_DIR}/runner/${name}.sh ${CMAKE_BINARY_DIR})
endforeach()

foreach(folder fuzz conformance simulation integration page released pairs gates
    bench deploy)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
