# The build's C++ compiler takes the file as C, so that its sanitizers and its target apply.
add_custom_command(OUTPUT stress.o
  COMMAND ${CMAKE_CXX_COMPILER} -xc -std=c23 -g1 -fPIE -Wall -Wextra -Wpedantic -Werror ${sanitizers}
          -I${PROJECT_SOURCE_DIR}/include -c ${CMAKE_CURRENT_SOURCE_DIR}/stress.c -o stress.o
  DEPENDS stress.c ${PROJECT_SOURCE_DIR}/include/holdfast/c.h
  VERBATIM)
add_executable(holdfast_c_stress ${CMAKE_CURRENT_BINARY_DIR}/stress.o)
set_target_properties(holdfast_c_stress PROPERTIES LINKER_LANGUAGE CXX)
target_link_libraries(holdfast_c_stress PRIVATE holdfast::c holdfast_flags Threads::Threads)

target_compile_definitions(c_test PRIVATE HOLDFAST_C_STRESS="$<TARGET_FILE:holdfast_c_stress>"
  HOLDFAST_C_LIBRARY="$<TARGET_FILE:holdfast_c>" HOLDFAST_C_HEADER="${PROJECT_SOURCE_DIR}/include/holdfast/c.h")
add_dependencies(c_test holdfast_c_stress)
