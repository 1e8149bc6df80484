# Fuzz targets, one a file. With clang and HOLDFAST_SANITIZE=fuzzer, or fuzzer-address, they are programs of
# libFuzzer. In any other build, they are tests that run each target over its corpus.
set(fuzz_names config duration engine redirect resp server_info topology url)
set(fuzz_helpers engine_account.cc engine_world.cc reply_text.cc)
set(fuzz_library ${PROJECT_SOURCE_DIR}/lib)

function(holdfast_fuzz_program program)
  add_executable(${program} ${ARGN})
  target_include_directories(${program} PRIVATE .. ${fuzz_library} ${PROJECT_SOURCE_DIR}/include)
  target_link_libraries(${program} PRIVATE fuzz_support holdfast_flags)
endfunction()

if(HOLDFAST_SANITIZE MATCHES "^fuzzer")
  # Of the library only what is fuzzed: instrumented, and without Asio.
  file(GLOB fuzz_config CONFIGURE_DEPENDS ${fuzz_library}/config/*.cc)
  add_library(fuzz_support STATIC ${fuzz_helpers} ${fuzz_config} $<TARGET_OBJECTS:holdfast_core>
    ${fuzz_library}/redis/options.cc ${fuzz_library}/net/clock.cc ${fuzz_library}/net/system.cc
    ${fuzz_library}/net/fork.cc ${fuzz_library}/net/passwords.cc)
  target_link_libraries(fuzz_support PUBLIC ${private_hiredis} ${HIREDIS_LIBRARY} yaml-cpp)
  # Loops over all slots, and over all buckets: half of the time would go into noting comparisons.
  set_source_files_properties(
    ${fuzz_library}/redis/core/cluster/topology.cc ${fuzz_library}/metrics/histogram.cc
    TARGET_DIRECTORY holdfast_core PROPERTIES COMPILE_OPTIONS -fno-sanitize-coverage=trace-cmp)
  add_custom_target(holdfast_fuzz)
  foreach(name ${fuzz_names})
    holdfast_fuzz_program(${name}_fuzz ${name}_fuzz.cc main.cc)
    target_compile_definitions(${name}_fuzz PRIVATE HOLDFAST_FUZZ_TARGET=${name}_fuzz)
    target_link_options(${name}_fuzz PRIVATE -fsanitize=fuzzer)
    add_dependencies(holdfast_fuzz ${name}_fuzz)
  endforeach()
else()
  file(GLOB fuzz_targets CONFIGURE_DEPENDS *_fuzz.cc)
  add_library(fuzz_support STATIC ${fuzz_helpers} ${fuzz_targets})
  compile_in_units(fuzz_support)
  target_link_libraries(fuzz_support PUBLIC holdfast ${HIREDIS_LIBRARY})
  holdfast_fuzz_program(replay main.cc)
  foreach(name ${fuzz_names})
    add_test(NAME fuzz_${name} COMMAND replay ${name} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
    set_tests_properties(fuzz_${name} PROPERTIES LABELS fuzz TIMEOUT 120)
  endforeach()
endif()
target_include_directories(fuzz_support PRIVATE .. ${fuzz_library} ${PROJECT_SOURCE_DIR}/include)
target_link_libraries(fuzz_support PRIVATE holdfast_flags
  PUBLIC absl::status absl::statusor absl::any_invocable absl::flat_hash_map absl::inlined_vector)
