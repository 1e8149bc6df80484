find_package(benchmark REQUIRED)

file(GLOB bench_sources CONFIGURE_DEPENDS *.cc load/*.cc micro/*.cc)
add_executable(holdfast_bench ${bench_sources})
target_include_directories(holdfast_bench PRIVATE . ../lib ../docs/examples/cpp)
target_link_libraries(holdfast_bench PRIVATE holdfast holdfast_flags benchmark::benchmark)
# The macros of Google Benchmark use __COUNTER__. A directory's or target's option would come before -Wpedantic.
add_library(holdfast_bench_flags INTERFACE)
target_compile_options(holdfast_bench_flags INTERFACE $<$<CXX_COMPILER_ID:Clang>:-Wno-c2y-extensions>)
target_link_libraries(holdfast_bench PRIVATE holdfast_bench_flags)

add_subdirectory(data)

# The worker in C is a program of its own, so that the C++ workers do not load a second copy of the library.
if(TARGET holdfast_c)
  # The project enables only C++, so that compiler takes the file as C.
  add_custom_command(OUTPUT c_worker.o
    COMMAND ${CMAKE_CXX_COMPILER} -xc -std=c23 -O2 -fPIE -Wall -Wextra -Wpedantic
            -I${PROJECT_SOURCE_DIR}/include -c ${CMAKE_CURRENT_SOURCE_DIR}/load/c_worker.c -o c_worker.o
    DEPENDS load/c_worker.c ${PROJECT_SOURCE_DIR}/include/holdfast/c.h
    VERBATIM)
  add_executable(holdfast_bench_c ${CMAKE_CURRENT_BINARY_DIR}/c_worker.o)
  set_target_properties(holdfast_bench_c PROPERTIES LINKER_LANGUAGE CXX)
  target_link_libraries(holdfast_bench_c PRIVATE holdfast::c holdfast_flags Threads::Threads)
  add_dependencies(holdfast_bench holdfast_bench_c)
endif()
