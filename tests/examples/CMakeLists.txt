# The programs of docs/examples/cpp, with this project's warnings.
link_libraries(holdfast_flags)
add_subdirectory(${PROJECT_SOURCE_DIR}/docs/examples/cpp programs)
add_dependencies(examples_test first_lock coroutine_service worker worker_pool unit_test)
if(TARGET libuv_task)  # The quick tests do without libuv.
  add_dependencies(examples_test libuv_task)
endif()
if(TARGET beast_service)
  add_dependencies(examples_test beast_service)
  target_compile_definitions(examples_test PRIVATE HOLDFAST_HAS_BEAST_SERVICE)
endif()
target_include_directories(examples_test PRIVATE ${PROJECT_SOURCE_DIR}/docs/examples/cpp)
target_compile_definitions(examples_test PRIVATE HOLDFAST_EXAMPLES="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")

# In a network without any interface, where the host permits that.
add_test(NAME example_unit_test COMMAND sh -c
  [[unshare -rn true && exec unshare -rn "$0"; exec "$0"]] $<TARGET_FILE:unit_test>)
set_tests_properties(example_unit_test PROPERTIES LABELS examples TIMEOUT ${test_timeout})
