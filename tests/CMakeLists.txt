find_package(GTest REQUIRED)
find_package(nlohmann_json REQUIRED)
include(GoogleTest)
if(NOT TARGET holdfast_testing)
  message(FATAL_ERROR "The tests need Lua 5.1: install it (on Debian liblua5.1-0-dev)")
endif()

# Tests wait for servers more than they compute, and most of building is theirs.
add_compile_options($<$<CONFIG:Release>:-O0>)

file(GLOB support_sources CONFIGURE_DEPENDS support/*.cc)
if(support_sources)
  add_library(holdfast_test_support OBJECT ${support_sources})
  compile_in_units(holdfast_test_support)
  target_include_directories(holdfast_test_support PUBLIC . ../lib ${HIREDIS_INCLUDE_DIR})
  target_link_libraries(holdfast_test_support PUBLIC holdfast GTest::gtest GTest::gmock
    nlohmann_json::nlohmann_json ${HIREDIS_LIBRARY} OpenSSL::SSL OpenSSL::Crypto
    PRIVATE holdfast_flags)
endif()

# In seconds. It only ends a test that hangs, so it is far more than a busy machine needs.
set(test_timeout 1200)

file(STRINGS slow.txt slow_tests REGEX "^[^#]")
list(JOIN slow_tests ":" slow_tests)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS slow.txt)

# One program and one ctest label for each folder; one ctest entry for each test, so that those that
# wait for servers run side by side. Tests that only compute are one entry. Slow tests get the label
# FOLDER-slow, and the gate leaves out all labels with that ending.
set(computing core config jobs)
function(holdfast_tests folder)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${folder}/*_test.cc)
  if(HOLDFAST_SANITIZE STREQUAL "thread")
    list(FILTER sources EXCLUDE REGEX /allocation_test) # Its operator new clashes with the sanitizer's.
  endif()
  add_executable(${folder}_test ${sources})
  target_include_directories(${folder}_test PRIVATE . ../lib)
  target_link_libraries(${folder}_test PRIVATE GTest::gtest_main GTest::gmock holdfast_flags
    ${ARGN})
  # Each unit compiles the same templates again, so only the many tests of locks get their own.
  compile_in_units(${folder}_test)
  if(NOT HOLDFAST_UNITS AND EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/suite.h)
    target_precompile_headers(${folder}_test PRIVATE ${folder}/suite.h)  # Each of the tests includes it.
  endif()
  list(FILTER sources INCLUDE REGEX "/tests/(core/(lock|metrics)|server/(admin|jobs|lock|share))/")
  set_property(SOURCE ${sources} PROPERTY UNITY_GROUP locks)
  if(folder IN_LIST computing)
    add_test(NAME ${folder} COMMAND ${folder}_test --gtest_brief=1 --gtest_filter=-${slow_tests})
    add_test(NAME ${folder}_slow COMMAND ${folder}_test --gtest_brief=1 --gtest_filter=${slow_tests})
    set_tests_properties(${folder} PROPERTIES LABELS ${folder} TIMEOUT ${test_timeout} COST 15)
    set_tests_properties(${folder}_slow PROPERTIES LABELS ${folder}-slow TIMEOUT ${test_timeout} COST 15)
  else()
    gtest_discover_tests(${folder}_test TEST_FILTER "-${slow_tests}" DISCOVERY_TIMEOUT 60
      PROPERTIES LABELS ${folder} TIMEOUT ${test_timeout})
    gtest_discover_tests(${folder}_test TEST_FILTER "${slow_tests}" DISCOVERY_TIMEOUT 60
      PROPERTIES LABELS ${folder}-slow TIMEOUT ${test_timeout} COST 10)  # The longest begin first.
  endif()
endfunction()

foreach(folder server cli net config jobs basics)  # The longest to compile come first.
  holdfast_tests(${folder} holdfast holdfast_test_support)
endforeach()
holdfast_tests(in_memory holdfast::testing holdfast_test_support)
find_package(Boost CONFIG QUIET)  # The quick tests do without it.
holdfast_tests(loops holdfast holdfast_test_support)
file(GLOB boost_tests loops/boost_*_test.cc)
set_property(SOURCE ${boost_tests} PROPERTY UNITY_GROUP boost)
if(Boost_VERSION VERSION_GREATER_EQUAL 1.77)
  target_link_libraries(loops_test PRIVATE Boost::headers)
else()
  set_property(SOURCE ${boost_tests} PROPERTY HEADER_FILE_ONLY ON)
  add_test(NAME boost_asio COMMAND sh -c "echo 'skipped: Boost 1.77 or later was not found' && exit 77")
  set_tests_properties(boost_asio PROPERTIES LABELS loops SKIP_RETURN_CODE 77)
endif()
if(TARGET holdfast_c)
  holdfast_tests(c holdfast::c holdfast_test_support)
  add_subdirectory(c)
endif()
if(TARGET config_test)
  target_compile_definitions(config_test PRIVATE
    HOLDFAST_CONFIG_FILES="${CMAKE_CURRENT_SOURCE_DIR}/config/files")
endif()
if(TARGET cli_test)
  set(cli ${PROJECT_SOURCE_DIR}/lib/cli)
  target_sources(cli_test PRIVATE ${cli}/common/signals.cc ${cli}/bench/plan.cc ${cli}/bench/tally.cc)
  target_compile_definitions(cli_test PRIVATE HOLDFAST_PROGRAM="$<TARGET_FILE:holdfast_program>"
    HOLDFAST_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  add_dependencies(cli_test holdfast_program)
  file(GLOB transcripts CONFIGURE_DEPENDS cli/transcripts/*.txt)
  set_property(TARGET cli_test PROPERTY LINK_DEPENDS ${transcripts})  # Linking lists their cases.
endif()

# Real time, and processes of other languages: what sanitizers cost would be measured, and little
# else.
if(NOT HOLDFAST_SANITIZE)
  holdfast_tests(interop holdfast holdfast_test_support)
  add_subdirectory(interop)
  add_subdirectory(chaos)
  set(long_test ${CMAKE_CURRENT_SOURCE_DIR}/long/run)
  add_test(NAME eviction_judge COMMAND ${long_test} eviction/ledger_test)
  add_test(NAME services_judge COMMAND ${long_test} schedulers/service_judge_test)
  set_tests_properties(eviction_judge services_judge PROPERTIES LABELS long TIMEOUT ${test_timeout})
  add_test(NAME kept_survival COMMAND ${long_test} kept/lifetime $<TARGET_FILE:holdfast_program>
    survival --max-ttl 4 --release)
  add_test(NAME kept_throttle COMMAND ${long_test} kept/lifetime $<TARGET_FILE:holdfast_program>
    throttle --keep-for 2 --runs 4)
  # A busy host may miss a server, but must then report that.
  add_test(NAME kept_spread COMMAND ${long_test} kept/calls $<TARGET_FILE:holdfast_program>
    spread --locks 30 --share 0)
  add_test(NAME kept_failures COMMAND ${long_test} kept/calls
    $<TARGET_FILE:holdfast_program> failures)
  add_test(NAME failover_planned COMMAND ${long_test} failover/trusted $<TARGET_FILE:holdfast_program>
    planned --failovers 5)
  add_test(NAME failover_lossy COMMAND ${long_test} failover/trusted $<TARGET_FILE:holdfast_program>
    lossy --failovers 2)
  add_test(NAME failover_limits COMMAND ${long_test} failover/trusted $<TARGET_FILE:holdfast_program> limits)
  add_test(NAME benchmark_no_lock COMMAND ${long_test} benchmark/workloads $<TARGET_FILE:holdfast_program> no_lock)
  set_tests_properties(kept_survival kept_throttle kept_spread kept_failures failover_planned failover_lossy
    failover_limits benchmark_no_lock PROPERTIES LABELS long-slow TIMEOUT ${test_timeout} COST 20)
  if(NOT CMAKE_CROSSCOMPILING)
    holdfast_tests(examples holdfast holdfast_test_support)
    add_subdirectory(examples)
  endif()
  add_test(NAME package COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/package/run ${PROJECT_BINARY_DIR})
  set_tests_properties(package PROPERTIES LABELS package-slow TIMEOUT ${test_timeout} COST 30)
  if(TARGET holdfast_static AND NOT CMAKE_CROSSCOMPILING)
    can_link_statically(possible)
    if(possible)
      set_target_properties(holdfast_static PROPERTIES EXCLUDE_FROM_ALL OFF)
      add_test(NAME static COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/package/static $<TARGET_FILE:holdfast_static>)
    else()
      add_test(NAME static COMMAND sh -c "echo 'skipped: static libraries are missing' && exit 77")
    endif()
    set_tests_properties(static PROPERTIES LABELS package TIMEOUT ${test_timeout} COST 10 SKIP_RETURN_CODE 77)
  endif()
  add_test(NAME docs COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/docs/run.py ${PROJECT_BINARY_DIR})
  set_tests_properties(docs PROPERTIES LABELS docs TIMEOUT ${test_timeout} COST 30 SKIP_RETURN_CODE 77)
  # scripts/test makes the packages for these.
  file(GLOB package_tests CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} node/*.test.mjs python/test_*.py)
  foreach(file IN LISTS package_tests)
    cmake_path(GET file PARENT_PATH language)
    string(REGEX REPLACE "^${language}/|\\.test\\.mjs$" "" name ${file})
    add_test(NAME ${file} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${language}/run ${PROJECT_BINARY_DIR} ${name})
    # With HOLDFAST_TEST_LONG, a busy machine can need more than test_timeout.
    set_tests_properties(${file} PROPERTIES LABELS bindings TIMEOUT 2400 COST 10 PROCESSORS 2)
  endforeach()
  if(TARGET holdfast_c)
    add_executable(outcomes_worker outcomes/worker.cc)
    target_link_libraries(outcomes_worker PRIVATE holdfast holdfast::c holdfast_flags)
    add_test(NAME job_outcomes COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/outcomes/run.sh ${PROJECT_BINARY_DIR})
    set_tests_properties(job_outcomes PROPERTIES LABELS outcomes TIMEOUT ${test_timeout} COST 30 PROCESSORS 2)
  endif()
  add_test(NAME lint COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lint_test.sh)
  add_test(NAME dependencies COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/dependencies_test.sh)
  add_test(NAME cmake_dependencies COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/cmake_dependencies_test.sh)
  add_test(NAME check COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_test.sh)
  set_tests_properties(lint dependencies cmake_dependencies check
    PROPERTIES LABELS tools TIMEOUT ${test_timeout} SKIP_RETURN_CODE 77)
endif()

# The rest has one thread, of which ThreadSanitizer has nothing to say.
if(HOLDFAST_SANITIZE STREQUAL "thread")
  return()
endif()

# The core's tests link the core and a model of Redis: no sockets, no threads, no Asio.
holdfast_tests(core holdfast_core holdfast_job_sim)
if(TARGET core_test)
  target_link_libraries(core_test PRIVATE ${HIREDIS_LIBRARY})
  target_compile_definitions(core_test PRIVATE
    HOLDFAST_TRANSCRIPTS="${PROJECT_SOURCE_DIR}/docs/internals/transcripts")
endif()
add_test(NAME core_layers COMMAND ${CMAKE_COMMAND} -DLIB=${PROJECT_SOURCE_DIR}/lib -DNM=${CMAKE_NM}
  -DBUILD=${PROJECT_BINARY_DIR} "-DOBJECTS=$<TARGET_OBJECTS:holdfast_core>;$<TARGET_OBJECTS:holdfast>"
  -P ${CMAKE_CURRENT_SOURCE_DIR}/core/layers_test.cmake)
add_test(NAME core_names COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/core/names_test.py ${PROJECT_SOURCE_DIR})
add_test(NAME fakes_settings COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/fakes/settings_test.py ${PROJECT_SOURCE_DIR})
set_tests_properties(core_layers core_names fakes_settings PROPERTIES LABELS core TIMEOUT ${test_timeout})

add_subdirectory(sim)
holdfast_tests(scripts holdfast holdfast_test_support holdfast_job_sim)
target_sources(scripts_test PRIVATE sim/twins.cc)
compile_in_units(scripts_test)
holdfast_tests(sim holdfast holdfast_test_support holdfast_sim holdfast_job_sim)
target_sources(sim_test PRIVATE sim/twins.cc)
compile_in_units(sim_test)
target_compile_options(sim_test PRIVATE $<$<CONFIG:Release>:-O1>)  # This computes, too.
add_subdirectory(sim/mutants)

add_subdirectory(fuzz)
