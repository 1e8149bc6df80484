# The core with deliberate faults in it, each of which can be switched on at run time
# (tests/sim/mutants.h).
add_compile_options($<$<CONFIG:Release>:-O1>)  # This computes.
file(GLOB mutants CONFIGURE_DEPENDS */*.mutant)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${mutants})
set(touched "")
foreach(mutant IN LISTS mutants)
  file(STRINGS ${mutant} files REGEX "^--- lib/")
  list(APPEND touched ${files})
endforeach()
list(REMOVE_DUPLICATES touched)
list(TRANSFORM touched REPLACE "^--- " "${PROJECT_SOURCE_DIR}/")
set(mutated ${CMAKE_CURRENT_BINARY_DIR}/table.cc)
foreach(file IN LISTS touched)
  get_filename_component(name ${file} NAME)
  if(name MATCHES "\\.cc$")
    list(APPEND mutated ${CMAKE_CURRENT_BINARY_DIR}/${name})
  endif()
endforeach()

add_executable(mutate mutate.cc)
target_link_libraries(mutate PRIVATE holdfast_flags)
add_custom_command(
  OUTPUT ${mutated}
  COMMAND mutate ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}/lua ${CMAKE_CURRENT_BINARY_DIR} ${mutants}
  DEPENDS mutate ${mutants} ${touched} holdfast_lua ${PROJECT_BINARY_DIR}/scripts.cc
  VERBATIM)
add_custom_target(mutated_sources ALL DEPENDS ${mutated})

add_test(NAME sim_stale_mutants COMMAND ${CMAKE_COMMAND} -DMUTATE=$<TARGET_FILE:mutate>
  -DSOURCE=${PROJECT_SOURCE_DIR} -DLUA=${PROJECT_BINARY_DIR}/lua -DWORK=${CMAKE_CURRENT_BINARY_DIR}/stale
  -P ${CMAKE_CURRENT_SOURCE_DIR}/stale_test.cmake)
set_tests_properties(sim_stale_mutants PROPERTIES LABELS sim TIMEOUT 30)

# A sanitizer would only slow the rest down.
if(HOLDFAST_SANITIZE)
  return()
endif()

# The rest of the core as it is.
set(intact ${core_sources})
list(REMOVE_ITEM intact ${touched})
add_library(holdfast_core_mutants OBJECT mutants.cc ${mutated} ${intact}
  ${PROJECT_BINARY_DIR}/scripts.cc)
add_dependencies(holdfast_core_mutants mutated_sources)
compile_in_units(holdfast_core_mutants)
target_compile_definitions(holdfast_core_mutants PRIVATE HOLDFAST_ASSERTIONS)
# A fault may reach into the private state of another part.
target_compile_options(holdfast_core_mutants PRIVATE -fno-access-control)
target_include_directories(holdfast_core_mutants
  PRIVATE ../.. $<TARGET_PROPERTY:holdfast_core,INCLUDE_DIRECTORIES>)
target_link_libraries(holdfast_core_mutants PUBLIC absl::status absl::statusor absl::any_invocable
  PRIVATE holdfast_flags)

# Shows which checkers of the simulator notice which mutant, and how soon.
add_executable(sim_mutants main.cc)
target_include_directories(sim_mutants PRIVATE .. ../..)
target_compile_definitions(sim_mutants
  PRIVATE HOLDFAST_MUTANT_SEEDS="${CMAKE_CURRENT_SOURCE_DIR}/seeds.txt")
target_link_libraries(sim_mutants PRIVATE holdfast_core_mutants holdfast_sim holdfast_job_sim
  holdfast_flags)

# Without optimization, the mutants take too long to run. Such a build only checks that they still fit the sources.
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
  set_target_properties(holdfast_core_mutants sim_mutants PROPERTIES EXCLUDE_FROM_ALL ON)
endif()
