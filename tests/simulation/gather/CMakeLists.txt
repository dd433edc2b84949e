# Several routes that share their target.
add_executable(gather gather.c)
target_link_libraries(gather PRIVATE sim_core sqlite_setup)
set_target_properties(gather PROPERTIES
  RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests/simulation)

kv_test(simulation/gather simulation ${SIM_MANY_GATHER} --seeds 1..2000 --enough 500)
kv_test(simulation/gather-moves simulation
  ${SIM_MANY_GATHER} --moves --seeds 1..2000 --enough 500)
kv_test(simulation/gather-sanitized simulation gather --seeds 2001..2100 --enough 30)
