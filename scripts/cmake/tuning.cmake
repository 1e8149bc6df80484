# Trades the time to compile the library and the program against their speed and size. Nothing here changes behavior.

if(CMAKE_BUILD_TYPE STREQUAL "Debug")
  # Without optimization, every unit compiles its own copy of each inline function. So such a build has few units.
  add_unit(holdfast_core core 0 base/ metrics/ redis/ lock/ jobs/ scripts.cc)
  add_unit(holdfast above_locks 0 lock/admin/ cache/ jobs/ config/)
  add_unit(holdfast lock 0 net/ redis/ lock/)
else()
  # A linker takes a whole unit from a static library, or nothing of it. So what a lock does not need has its own
  # units. Each unit costs the compiler several seconds for its headers, which is why there are no more of them.
  #
  # Only code that runs for every call is optimized for speed (-O2, -O3). The rest is optimized for size (-Os).
  set(parts_of_every_call acquirer answers arguments confirmations engine extensions leases outbox outcome permits
    polling queue_request_limiter releases report requests retries rounds validity wait_queue)
  list(TRANSFORM parts_of_every_call PREPEND lock/core/engine/)
  add_unit(holdfast_core lock_engine 3 ${parts_of_every_call} lock/core/nodes/ lock/core/admission/quorum
    "lock/core/connections/(node_connection|silence_watch)" lock/core/key_set lock/core/share metrics/histogram)
  add_unit(holdfast_core lock_core s lock/core/ scripts.cc)
  add_unit(holdfast_core jobs_core s jobs/core/)
  add_unit(holdfast_core prometheus s metrics/)
  add_unit(holdfast_core resp 3 base/ "redis/core/(command|pipeline|reply|resp|script_call|slots)"
    redis/core/cluster/command_table)
  add_unit(holdfast_core redis_core s redis/core/)

  add_unit(holdfast connecting s "net/(dialer|openssl|passwords|stderr_log|tls_context)" redis/options
    "redis/wire/(login|sentinel_locator)" "redis/cluster/(discovery|endpoints|hints|topology_reader)")
  add_unit(holdfast redis 2 net/ redis/)
  add_unit(holdfast lock_admin s lock/admin/)
  add_unit(holdfast lock 2 lock/)
  add_unit(holdfast cache 2 cache/)
  add_unit(holdfast jobs s jobs/)
  add_unit(holdfast config s config/)  # Only this unit needs yaml-cpp.
endif()

# With these, --gc-sections also drops the unused functions within a unit.
set(sections "$<$<NOT:$<CONFIG:Debug>>:-ffunction-sections;-fdata-sections>")
foreach(target holdfast_core holdfast)
  target_compile_options(${target} PRIVATE "${sections}")
  # In position-independent code, gcc inlines a function only if other libraries cannot replace it.
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-fno-semantic-interposition>)
endforeach()

if(TARGET holdfast_program)
  # The program waits more than it computes. With -Og, it is smaller than with -O1, and compiles as fast as with -O0.
  add_unit(holdfast_program program g cli/)
  target_compile_options(holdfast_program PRIVATE "${sections}")
  target_link_options(holdfast_program PRIVATE -Wl,--gc-sections,--as-needed)
endif()

# gcc takes a tenth less time if it rarely collects its garbage, and then needs up to 3 GB for a unit. Ninja runs two
# compilers more than there are processors.
cmake_host_system_information(RESULT memory_mb QUERY TOTAL_PHYSICAL_MEMORY)
cmake_host_system_information(RESULT processors QUERY NUMBER_OF_LOGICAL_CORES)
math(EXPR memory_mb "${memory_mb} / (${processors} + 2)")
if(PROJECT_IS_TOP_LEVEL AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND memory_mb GREATER 5000)
  target_compile_options(holdfast_flags INTERFACE --param=ggc-min-heapsize=1500000)
endif()
