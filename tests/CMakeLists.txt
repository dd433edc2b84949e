# The tests. One executable a file in unit/, linked with everything; lib/ holds
# what tests share, fixtures/ what starts real servers. Labels: unit, fuzz,
# conformance, simulation, integration, page, gates, deploy, tsan. A test that
# cannot run here ends with 77 and says why: skipped.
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

# What tests leave behind lies in the build folder.
set(KVTEST_TMPDIR ${CMAKE_BINARY_DIR}/test-tmp)
file(MAKE_DIRECTORY ${KVTEST_TMPDIR})

# What takes long to make, and outlives the build folder.
if(DEFINED ENV{XDG_CACHE_HOME})
  set(KVTEST_CACHE $ENV{XDG_CACHE_HOME}/kvmirror-tests)
else()
  set(KVTEST_CACHE $ENV{HOME}/.cache/kvmirror-tests)
endif()

# Long tests begin first: else the processors wait for one of them at the end.
# (From its second run on, ctest goes by what it has measured.) A pattern for
# names, and about how many seconds.
set(LONG_TESTS
  "^gates/tidy$ 1000"
  "^(page|deploy)/ 900" # deploy: one after the other
  "^integration/test_(zk_network|zk_watching|zk_backend|fanout)$ 200"
  "^integration/test_(library|two_way|ensemble|ha_faults) 200"
  "^pairs/(carry|.*/(outage|crash|restore|no_doubt))$ 150"
  "^unit/test_state_(crash|damage)$|^simulation/(walk-[12]|seeds-.*)$ 150"
  "^unit/test_(route_scripts|journal_lead)$ 60"
  "^conformance/.*/server$|^tsan/test_zk|^pairs/.*/line$|^released/test_ 60"
  "^integration/test_route_names$ 60")

# These tests hardly use a CPU: they wait for leases and timeouts. Together they
# would fill all of ctest's places and leave the CPUs idle. So they run one after
# another in as many queues as there are CPUs, beside the other tests. A pattern
# for names, and about how many seconds.
set(WAITING_TESTS
  "^integration/test_zk_refused$ 190"
  "^integration/test_(lease_zk|lease_consul|etcd_rights)$ 110"
  "^conformance/(consul|etcd|zk).*/lease$ 60"
  "^integration/test_(consul_watching|etcd_backend|cut_etcd)$ 70"
  "^integration/test_(lease_etcd|etcd_watching|lag|single_pass)$ 45"
  "^integration/test_(consul_lease|consul_relayed|cli_lock_consul|zk_gone|names)$ 30"
  "^conformance/(consul/lock|(consul|etcd).*/server)$ 30")
include(ProcessorCount)
ProcessorCount(cpus) # 0 if unknown, which gives two queues
foreach(queue RANGE 1 ${cpus})
  set_property(GLOBAL APPEND PROPERTY QUEUES "0:${queue}") # SECONDS:NUMBER
endforeach()

# join_shortest_queue(NAME SECONDS)
function(join_shortest_queue name seconds)
  get_property(queues GLOBAL PROPERTY QUEUES)
  list(SORT queues COMPARE NATURAL)
  list(POP_FRONT queues shortest)
  string(REGEX MATCH "(.*):(.*)" shortest ${shortest})
  math(EXPR total "${CMAKE_MATCH_1} + ${seconds}")
  set_property(GLOBAL PROPERTY QUEUES ${queues} "${total}:${CMAKE_MATCH_2}")
  # With this cost it starts as soon as its queue is free.
  set_tests_properties(${name} PROPERTIES COST 800
    RESOURCE_LOCK waiting-${CMAKE_MATCH_2})
endfunction()

# seconds_of(OUT NAME ROW...): the seconds of the first row that matches, or 0.
function(seconds_of out name)
  set(${out} 0 PARENT_SCOPE)
  foreach(row ${ARGN})
    string(REPLACE " " ";" row ${row})
    list(POP_BACK row seconds)
    if(name MATCHES "${row}")
      set(${out} ${seconds} PARENT_SCOPE)
      return()
    endif()
  endforeach()
endfunction()

# After this long a test counts as hung. It says nothing about speed: on a busy
# machine a test gets a tenth of a processor.
set(HUNG_SECONDS 3000)

# kv_test(NAME LABEL COMMAND...)
function(kv_test name label)
  add_test(NAME ${name} COMMAND ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT ${HUNG_SECONDS}
    SKIP_RETURN_CODE 77 ENVIRONMENT "TMPDIR=${KVTEST_TMPDIR}")
  seconds_of(waits ${name} ${WAITING_TESTS})
  seconds_of(lasts ${name} ${LONG_TESTS})
  if(waits)
    join_shortest_queue(${name} ${waits})
  elseif(lasts)
    set_tests_properties(${name} PROPERTIES COST ${lasts})
  endif()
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
  if(name MATCHES "^test_(route_|silence|journal_lead)")
    # Over the played stores of the simulation.
    target_link_libraries(${name} PRIVATE sim_core)
  endif()
  if(NOT name STREQUAL "test_state_lists") # it reads SQLite's memory statistics
    target_link_libraries(${name} PRIVATE sqlite_setup)
  endif()
  kv_test(unit/${name} unit ${name})
endforeach()

target_compile_definitions(test_route_scripts PRIVATE
  KVTEST_STORIES="${PROJECT_SOURCE_DIR}/tests/unit/route/stories")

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

# Of the tests with real servers, in integration/ and pairs/.
set(KVMIRROR_RELEASE_BINARY "" CACHE FILEPATH
  "The program in a release build with tests, for crash loops (default: this build's)")
if(KVMIRROR_RELEASE_BINARY)
  set(release ${KVMIRROR_RELEASE_BINARY})
  # The helpers in tools/ are started often, which is quicker without sanitizers.
  get_filename_component(release_dir ${release} DIRECTORY)
  set(tools ${release_dir}/tests)
else()
  set(tools ${CMAKE_CURRENT_BINARY_DIR})
  set(release $<TARGET_FILE:kvmirror>)
endif()

foreach(folder fuzz conformance simulation integration page released pairs gates
    bench deploy)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
