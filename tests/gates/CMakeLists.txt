# What must hold for the source itself. Each gate first rejects planted faults.
foreach(gate includes threads memory points format layout links tour examples clarity knots scripts tidy)
  kv_test(gates/${gate} gates bash ${CMAKE_CURRENT_SOURCE_DIR}/gate.sh
    ${gate} ${PROJECT_SOURCE_DIR} ${CMAKE_BINARY_DIR})
  set_property(TEST gates/${gate} APPEND PROPERTY ENVIRONMENT "GATE_CACHE=${KVTEST_CACHE}")
endforeach()
# It begins first (LONG_TESTS) and runs at the lowest priority, so it uses the CPUs
# whenever the other tests wait. It may therefore last as long as the whole suite.
set_tests_properties(gates/tidy PROPERTIES TIMEOUT 7200)
