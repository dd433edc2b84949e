# A site runs the real command line on simulated machines: see site.h. Its files
# replace those of the agent that have the same functions, and these calls.
add_library(sim_site OBJECT site.c site_files.c site_http.c site_loop.c site_stack.c)
target_link_libraries(sim_site PUBLIC sim_core kv_client)
foreach(call __assert_fail access clock_gettime curl_easy_cleanup curl_easy_getinfo
    curl_easy_init curl_easy_perform curl_easy_reset curl_easy_setopt deleted_log_append
    fopen gethostname getpid isatty log_set_level nanosleep point_reach saved_files_list saved_files_room
    is_interrupted sigaction sigprocmask sigtimedwait
    state_close state_is_in_use state_open suggest_set suggest_set_files)
  target_link_options(sim_site INTERFACE -Wl,--wrap=${call})
endforeach()

# An operator's random walk on a site: see walk.h.
add_executable(walk walk_apps.c walk_check.c walk_command.c walk_drills.c
  walk_compare.c walk_copies.c walk_faults.c walk_main.c walk_names.c
  walk_marks.c walk_members.c walk_operator.c walk_plan.c walk_plant.c walk_rollback.c walk_runbook.c
  walk_leaders.c walk_limits.c walk_refill.c walk_status.c walk_time.c)
target_link_libraries(walk PRIVATE sim_site sqlite_setup)
foreach(call agent_open_pass decide_rescue mark_write_start marks_are_fresh rescue_add
    batch_change
    ends_connected route_command route_health route_open row_compare sqlite3_step)
  target_link_options(walk PRIVATE -Wl,--wrap=${call})
endforeach()

if(KVMIRROR_RELEASE_SIM)
  get_filename_component(WALK_MANY ${KVMIRROR_RELEASE_SIM} DIRECTORY)
  string(APPEND WALK_MANY /walk/walk)
else()
  set(WALK_MANY walk)
endif()
kv_test(simulation/walk-1 simulation ${WALK_MANY} --seeds 1..1000 --coverage --enough 250)
kv_test(simulation/walk-2 simulation ${WALK_MANY} --seeds 1001..2000 --coverage --enough 250)
kv_test(simulation/walk-sanitized simulation walk --seeds 2001..2025 --repeat --enough 8)

# Where the search for a bug starts: see search_options().
set(FIRST_SEED_no-rejoin 70)
set(FIRST_SEED_unsure-given-up 213)
set(FIRST_SEED_no-pledge 54)
set(FIRST_SEED_stale-look 514)
set(FIRST_SEED_unrescued 26)
set(FIRST_SEED_always-fine 22)
set(FIRST_SEED_no-resume 19)
set(FIRST_SEED_onto-itself 35)
set(FIRST_SEED_dropped-delete 116)

foreach(plant no-rejoin low-generation unsure-given-up no-pledge rejoin-overwrites
    stale-look unsaved unrescued no-witness always-fine no-resume onto-itself
    dropped-delete)
  search_options(search ${plant} 3000)
  kv_test(simulation/walk-plant-${plant} simulation ${WALK_MANY} ${search})
endforeach()

# Even a route that runs in the wrong direction destroys no value.
kv_test(simulation/walk-wrong-way simulation
  ${WALK_MANY} --seeds 1..300 --plant wrong-way --enough 100)
