# Short stories of an operator on a site: see story.h.
add_library(sim_story OBJECT story.c story_faults.c story_team.c)
target_link_libraries(sim_story PUBLIC sim_site PkgConfig::CMOCKA)
target_link_options(sim_story INTERFACE -Wl,--wrap=sqlite3_step)

file(GLOB_RECURSE stories CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} test_*.c)
foreach(story ${stories})
  string(REGEX REPLACE "^.*test_(.*)\\.c$" "\\1" subject ${story})
  add_executable(stories-${subject} ${story})
  target_link_libraries(stories-${subject} PRIVATE sim_story sim_site sqlite_setup)
  kv_test(simulation/stories-${subject} simulation stories-${subject})
endforeach()

# With the planted bug, the story must fail at its check of the saved value.
add_executable(stories-plant-recovery test_saving.c plant_recovery.c)
target_link_libraries(stories-plant-recovery PRIVATE sim_story sim_site sqlite_setup)
target_link_options(stories-plant-recovery PRIVATE -Wl,--wrap=apply_start)
kv_test(simulation/stories-plant-recovery simulation
  stories-plant-recovery a_kill_before_the_save_does_not_skip_it)
set_property(TEST simulation/stories-plant-recovery PROPERTY
  PASS_REGULAR_EXPRESSION "ERROR +\\] --- is_logged")

# These stories repeat one change for hours, so they run from the optimised build.
if(KVMIRROR_RELEASE_SIM)
  get_filename_component(optimised ${KVMIRROR_RELEASE_SIM} DIRECTORY)
  set(hours "a_change_a_*_is_cheap")
  kv_test(simulation/ha-hours simulation ${optimised}/stories/stories-ha_cost)
  set_property(TEST simulation/ha-hours APPEND PROPERTY ENVIRONMENT KVTEST_ONLY=${hours})
  set_property(TEST simulation/stories-ha_cost APPEND PROPERTY ENVIRONMENT KVTEST_EXCEPT=${hours})
endif()
