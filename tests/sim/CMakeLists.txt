# The simulator: the core and the scripts themselves on a model of Redis. And that model against a
# real server.
add_compile_options($<$<CONFIG:Release>:-O1>)  # This computes.

# Schedulers on the model of Redis. The core's tests use these, too.
file(GLOB job_sim_sources CONFIGURE_DEPENDS jobs/*.cc)
list(FILTER job_sim_sources EXCLUDE REGEX "_test\\.cc$")
add_library(holdfast_job_sim OBJECT ${job_sim_sources})
compile_in_units(holdfast_job_sim)
target_sources(holdfast_job_sim INTERFACE $<TARGET_OBJECTS:holdfast_redis_model>)
target_include_directories(holdfast_job_sim PUBLIC ${HOLDFAST_LUA_INCLUDE_DIR} PRIVATE ..)
target_link_libraries(holdfast_job_sim PUBLIC holdfast_core ${HOLDFAST_LUA_LIBRARY} PRIVATE holdfast_flags)

file(GLOB sim_sources CONFIGURE_DEPENDS *.cc locks/*.cc locks/*/*.cc hosts/*.cc
  sentinel/*.cc replicas/*.cc)
list(FILTER sim_sources EXCLUDE REGEX "(_test|/twins|/main)\\.cc$")
add_library(holdfast_sim OBJECT ${sim_sources})
compile_in_units(holdfast_sim hosts sentinel replicas)
target_include_directories(holdfast_sim PUBLIC ${HOLDFAST_LUA_INCLUDE_DIR} PRIVATE ..)
target_link_libraries(holdfast_sim PUBLIC holdfast_core ${HOLDFAST_LUA_LIBRARY} ${HIREDIS_LIBRARY}
  PRIVATE holdfast_flags)

add_executable(sim main.cc)
target_include_directories(sim PRIVATE ..)
# The simulator needs the core's assertions, which a release build has only in the copy with the mutants.
if(CMAKE_BUILD_TYPE STREQUAL "Debug" OR HOLDFAST_SANITIZE)
  target_link_libraries(sim PRIVATE holdfast_core)
else()
  target_link_libraries(sim PRIVATE holdfast_core_mutants)
endif()
target_link_libraries(sim PRIVATE holdfast_sim holdfast_job_sim holdfast_flags)
add_test(NAME sim_assertions COMMAND sim --schedules 300 --first-seed 1 --jobs 1)
add_test(NAME sim_jobs COMMAND sim --only jobs --schedules 160 --first-seed 1000 --jobs 1)
add_test(NAME sim_sentinel COMMAND sim --only sentinel --schedules 150 --first-seed 1 --jobs 1)
add_test(NAME sim_replicas COMMAND sim --only replicas --schedules 28 --first-seed 1 --jobs 1)
add_test(NAME sim_kept COMMAND sim --only kept --schedules 300 --first-seed 1 --jobs 1)
add_test(NAME sim_trusted COMMAND sim --only trusted --schedules 200 --first-seed 1 --jobs 1)
add_test(NAME sim_clocks COMMAND sim --only clocks --schedules 200 --first-seed 1 --jobs 1)
add_test(NAME sim_recovery COMMAND sim --only recovery --schedules 60 --first-seed 1 --jobs 1)
add_test(NAME sim_scheduled_recovery
  COMMAND sim --only scheduled-recovery --schedules 28 --first-seed 1 --jobs 1)
set_tests_properties(sim_assertions sim_jobs sim_sentinel sim_replicas sim_kept sim_trusted sim_clocks
  sim_recovery sim_scheduled_recovery
  PROPERTIES LABELS sim TIMEOUT ${test_timeout} COST 15)

# A fifth more schedules in the same time. Sanitizers bring an allocator of their own.
find_library(JEMALLOC_LIBRARY jemalloc)
if(JEMALLOC_LIBRARY AND NOT HOLDFAST_SANITIZE)
  target_link_libraries(holdfast_sim PUBLIC ${JEMALLOC_LIBRARY})
endif()
