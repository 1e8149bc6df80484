# Trades the time to compile the library and the program against their speed and size. Nothing here changes behavior.

# The engine is faster as one unit.
compile_in_units(holdfast_core lib/base lib/jobs/core lib/lock/core lib/metrics lib/redis/core)
# A linker takes a whole unit from a static library, or nothing of it. So what a lock does not need has its own
# units. Only lib/config needs yaml-cpp.
compile_in_units(holdfast lib/cache lib/config lib/jobs)

foreach(target holdfast_core holdfast)
  # With these, --gc-sections also drops the unused functions within a unit.
  target_compile_options(${target} PRIVATE -ffunction-sections -fdata-sections)
  # In position-independent code, gcc inlines a function only if other libraries cannot replace it.
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-fno-semantic-interposition>)
endforeach()

# Without this, gcc inlines less in a unit than in its sources alone. With -O3 it saves callers some 3 % of their
# processor time.
target_compile_options(holdfast_core PRIVATE $<$<CXX_COMPILER_ID:GNU>:--param=large-unit-insns=200000>)
# Outside the core, that option and -O3 together save 2 %, and make the compiler take a third longer.
target_compile_options(holdfast PRIVATE $<$<CONFIG:Release>:-O2>)

if(TARGET holdfast_program)
  compile_in_units(holdfast_program)
  # The program waits more than it computes.
  target_compile_options(holdfast_program PRIVATE $<$<CONFIG:Release>:-O1>)
endif()

# gcc takes a tenth less time if it rarely collects its garbage, and then needs up to 3 GB for a unit. Ninja runs two
# compilers more than there are processors.
cmake_host_system_information(RESULT memory_mb QUERY TOTAL_PHYSICAL_MEMORY)
cmake_host_system_information(RESULT processors QUERY NUMBER_OF_LOGICAL_CORES)
math(EXPR memory_mb "${memory_mb} / (${processors} + 2)")
if(PROJECT_IS_TOP_LEVEL AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND memory_mb GREATER 5000)
  target_compile_options(holdfast_flags INTERFACE --param=ggc-min-heapsize=1500000)
endif()
