# The program and real servers together. test_*.c are linked with the test
# library and the fixtures; *.sh get the program's paths in KVMIRROR (built as
# this build is: with sanitizers) and KVMIRROR_RELEASE. Two may run at a time;
# one that ends in _alone runs by itself.
function(integration_test name)
  kv_program_test(integration/${name} integration ${ARGN})
  if(name MATCHES "_alone$")
    set_tests_properties(integration/${name} PROPERTIES RUN_SERIAL ON)
  endif()
endfunction()

# What several of these tests share.
file(GLOB INTEGRATION_LIB CONFIGURE_DEPENDS
  ${PROJECT_SOURCE_DIR}/tests/lib/integration/*.c)
add_library(kv_integration STATIC ${INTEGRATION_LIB})
target_link_libraries(kv_integration PUBLIC kv_fixtures kv_testlib)

find_tests(INTEGRATION_C test_*.c)
foreach(source ${INTEGRATION_C})
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE kv_integration)
  integration_test(${name} ${name})
endforeach()

integration_test(test_zk_writing_tls test_zk_writing tls)

find_program(BASH_PROGRAM bash REQUIRED)
find_tests(INTEGRATION_SH test_*.sh)
list(FILTER INTEGRATION_SH EXCLUDE REGEX "/test_threads\\.sh$")
foreach(script ${INTEGRATION_SH})
  get_filename_component(name ${script} NAME_WE)
  integration_test(${name} ${BASH_PROGRAM} ${script})
endforeach()

if(KVMIRROR_TSAN_DIR)
  kv_program_test(tsan/test_threads tsan
    setarch -R ${BASH_PROGRAM} ${CMAKE_CURRENT_SOURCE_DIR}/process/test_threads.sh)
  set_property(TEST tsan/test_threads APPEND PROPERTY ENVIRONMENT
    "KVMIRROR=${KVMIRROR_TSAN_DIR}/kvmirror")
endif()
