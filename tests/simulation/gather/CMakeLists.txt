# Several routes that share their target.
add_executable(gather check_rest.c check_transactions.c check_write.c findings.c
  gather_main.c model.c open_writes.c operator.c plan.c plant.c process.c saves.c
  users.c)
foreach(call admission_enter admission_blocks_others
    reconcile replaced_is_on replaced_save shared_hand_over state_stakes
    state_begin state_commit state_orders_load state_released_page superseded_save_need)
  target_link_options(gather PRIVATE -Wl,--wrap=${call})
endforeach()
target_link_libraries(gather PRIVATE sim_core sim_packed sqlite_setup)
set_target_properties(gather PROPERTIES
  RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests/simulation)

kv_test(simulation/gather simulation
  ${SIM_MANY_GATHER} --seeds 1..4000 --coverage --enough 700)
kv_test(simulation/gather-sanitized simulation gather --seeds 4001..4100 --repeat --enough 12)
foreach(plant unsaved_conflict unsaved_hold unsaved_override no_rank lost_hand_over
    no_admission never_makes_way unasked_release forgotten_pause ignored_policy)
  kv_test(simulation/gather-plant-${plant} simulation
    ${SIM_MANY_GATHER} --seeds 1..500 --plant ${plant} --expect-found)
endforeach()
