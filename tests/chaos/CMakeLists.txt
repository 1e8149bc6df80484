# Many processes against servers that come and go. scripts/soak runs the scenarios.
file(GLOB_RECURSE chaos_sources CONFIGURE_DEPENDS *.cc)
file(GLOB_RECURSE chaos_tests CONFIGURE_DEPENDS *_test.cc)
file(GLOB scenarios CONFIGURE_DEPENDS main.cc scenarios/*.cc)
list(REMOVE_ITEM chaos_sources ${chaos_tests} ${scenarios})
add_library(holdfast_chaos OBJECT ${chaos_sources})
compile_in_units(holdfast_chaos)
target_link_libraries(holdfast_chaos PUBLIC holdfast_test_support PRIVATE holdfast_flags)
target_compile_definitions(holdfast_chaos PUBLIC
  HOLDFAST_PROGRAM="$<TARGET_FILE:holdfast_program>"
  HOLDFAST_CHAOS="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/chaos"
  HOLDFAST_CLOCK_LIBRARY="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/chaos_clock.so")

add_library(chaos_clock MODULE wall_clock.cc)
set_target_properties(chaos_clock PROPERTIES PREFIX ""
  LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
target_include_directories(chaos_clock PRIVATE ..)
target_link_libraries(chaos_clock PRIVATE holdfast_flags)

add_executable(chaos ${scenarios})
add_executable(chaos_test ${chaos_tests})
foreach(program chaos chaos_test)
  compile_in_units(${program})
  target_link_libraries(${program} PRIVATE holdfast holdfast_test_support holdfast_chaos
    holdfast_flags)
  add_dependencies(${program} holdfast_program chaos_clock)
endforeach()
target_link_libraries(chaos_test PRIVATE GTest::gtest_main)
gtest_discover_tests(chaos_test PROPERTIES LABELS chaos TIMEOUT 120 DISCOVERY_TIMEOUT 60)
