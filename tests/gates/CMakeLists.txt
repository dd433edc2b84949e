# What must hold for the source itself. Each gate first rejects planted faults.
foreach(gate includes threads memory points format layout links clarity knots tidy)
  kv_test(gates/${gate} gates bash ${CMAKE_CURRENT_SOURCE_DIR}/gate.sh
    ${gate} ${PROJECT_SOURCE_DIR} ${CMAKE_BINARY_DIR})
endforeach()
# It runs two processes itself. It begins first of all (LONG_TESTS): two places at
# once are free at the beginning, and then only at the end. On a busy machine it
# takes even longer than others, and it cannot hang.
set_tests_properties(gates/tidy PROPERTIES PROCESSORS 2 TIMEOUT 7200)
set_property(TEST gates/tidy APPEND PROPERTY ENVIRONMENT "TIDY_CACHE=${KVTEST_CACHE}/tidy")
