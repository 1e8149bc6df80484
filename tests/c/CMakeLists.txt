# The build's C++ compiler takes the files as C, so that its sanitizers and its target apply.
foreach(program stress killed_job)
  add_custom_command(OUTPUT ${program}.o
    COMMAND ${CMAKE_CXX_COMPILER} -xc -std=c23 -g1 -fPIE -Wall -Wextra -Wpedantic -Werror ${sanitizers}
            -I${PROJECT_SOURCE_DIR}/include -c ${CMAKE_CURRENT_SOURCE_DIR}/${program}.c -o ${program}.o
    DEPENDS ${program}.c ${PROJECT_SOURCE_DIR}/include/holdfast/c.h
    VERBATIM)
  add_executable(holdfast_c_${program} ${CMAKE_CURRENT_BINARY_DIR}/${program}.o)
  set_target_properties(holdfast_c_${program} PROPERTIES LINKER_LANGUAGE CXX)
  target_link_libraries(holdfast_c_${program} PRIVATE holdfast::c holdfast_flags Threads::Threads)
  add_dependencies(c_test holdfast_c_${program})
endforeach()

target_compile_definitions(c_test PRIVATE HOLDFAST_C_STRESS="$<TARGET_FILE:holdfast_c_stress>"
  HOLDFAST_C_KILLED_JOB="$<TARGET_FILE:holdfast_c_killed_job>"
  HOLDFAST_C_LIBRARY="$<TARGET_FILE:holdfast_c>" HOLDFAST_C_HEADER="${PROJECT_SOURCE_DIR}/include/holdfast/c.h")
