# Files and outputs of released versions against the program of today. See
# make.sh for how a folder beside it came to be.
add_executable(rehome rehome.c)
target_link_libraries(rehome PRIVATE PkgConfig::SQLITE PkgConfig::XXHASH)
# A program that uses the documented calls of the library.
add_executable(released_store_calls store_calls.c)
target_link_libraries(released_store_calls PRIVATE kv_sqlite PkgConfig::CMOCKA)
kv_test(released/store_calls unit released_store_calls)

# released_test(NAME SCRIPT RELEASES): releases.bash explains the last argument.
function(released_test name script releases)
  set(program $<TARGET_FILE:kvmirror>)
  is_unsanitized(is_fast ${name})
  if(is_fast AND KVMIRROR_RELEASE_BINARY)
    set(program ${KVMIRROR_RELEASE_BINARY})
  endif()
  kv_test(${name} integration ${BASH_PROGRAM} ${script})
  set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT
    "KVMIRROR=${program}" "REHOME=$<TARGET_FILE:rehome>"
    "KVTEST_RELEASES=${releases}"
    "KVTEST_CONSUL=${CMAKE_BINARY_DIR}/consul-bin/consul")
endfunction()

# A script that repeats its work for each release becomes two tests, so that the basic
# run has only the oldest and the newest.
file(GLOB RELEASED_TESTS CONFIGURE_DEPENDS test_*.sh)
foreach(script ${RELEASED_TESTS})
  get_filename_component(name ${script} NAME_WE)
  released_test(released/${name} ${script} ends)
  file(STRINGS ${script} selects_releases REGEX "^select_releases")
  if(selects_releases)
    released_test(released/middle/${name} ${script} middle)
  endif()
endforeach()
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${RELEASED_TESTS})
