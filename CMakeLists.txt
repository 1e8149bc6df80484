cmake_minimum_required(VERSION 3.25)
file(STRINGS include/holdfast/version.h version REGEX "^#define HOLDFAST_VERSION ")
string(REGEX MATCH "[0-9.]+" version "${version}")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS include/holdfast/version.h)
project(holdfast VERSION ${version} DESCRIPTION "Distributed locks on Redis" LANGUAGES CXX)

option(HOLDFAST_DEVELOPER "Warnings are errors" OFF)
option(HOLDFAST_BUILD_PROGRAM "Build the program" ${PROJECT_IS_TOP_LEVEL})
option(HOLDFAST_BUILD_C "Build the C interface, a shared library" ${PROJECT_IS_TOP_LEVEL})
option(HOLDFAST_BUILD_TESTS "Build the tests" OFF)
option(HOLDFAST_QUICK_TESTS "Of the tests, build only the quick tier" OFF)
option(HOLDFAST_BUILD_BENCH "Build the benchmarks" OFF)
option(HOLDFAST_INSTALL "Install what is built" ${PROJECT_IS_TOP_LEVEL})
option(HOLDFAST_PORTABLE "Link all libraries but the C library into the program" OFF)
set(HOLDFAST_SANITIZE "" CACHE STRING
  "address (with undefined behaviour), thread, fuzzer or fuzzer-address (clang: the fuzz targets alone), or nothing")

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
# Clang's counts of lines and conditions; gcc's would also count where exceptions may pass.
set(CMAKE_CXX_FLAGS_COVERAGE "-O0 -fprofile-instr-generate -fcoverage-mapping")
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()

# find_unless_defined(PACKAGE TARGET): a project that contains this one may have brought its own copy.
macro(find_unless_defined package target)
  if(NOT TARGET ${target} AND NOT TARGET ${package})
    find_package(${package} REQUIRED)
  endif()
endmacro()

find_package(Threads REQUIRED)
find_unless_defined(absl absl::status)
find_path(HIREDIS_INCLUDE_DIR hiredis/read.h REQUIRED)
find_library(HIREDIS_LIBRARY NAMES hiredis hiredisd REQUIRED)  # The second one is for debugging.
find_path(ASIO_INCLUDE_DIR asio.hpp REQUIRED)
find_package(OpenSSL REQUIRED)
find_unless_defined(yaml-cpp yaml-cpp::yaml-cpp)
# yaml-cpp 0.7 has the short name alone, and later versions may have the long one alone.
set(yaml_cpp $<IF:$<TARGET_EXISTS:yaml-cpp::yaml-cpp>,yaml-cpp::yaml-cpp,yaml-cpp>)
if(HOLDFAST_PORTABLE OR PROJECT_IS_TOP_LEVEL AND NOT BUILD_SHARED_LIBS)
  include(scripts/package/static_libraries.cmake)
endif()

# What every target of this project is compiled with, and none of its users.
add_library(holdfast_flags INTERFACE)
if(PROJECT_IS_TOP_LEVEL)
  target_compile_options(holdfast_flags INTERFACE -Wall -Wextra -Wpedantic
    $<$<BOOL:${HOLDFAST_DEVELOPER}>:-Werror>)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # gcc 12 sees mismatched allocations in coroutine frames and overlaps in `"x" + string`, where
  # there are none, warns of fences that TSan does not follow, and takes the sources of a unit for
  # headers, where a type must not depend on unnamed namespaces. Where it optimises, it takes values
  # for unset, and short strings for too short.
  target_compile_options(holdfast_flags INTERFACE -Wshadow=local -Wno-mismatched-new-delete
    -Wno-restrict -Wno-tsan -Wno-subobject-linkage
    $<$<CONFIG:Release>:-Wno-maybe-uninitialized -Wno-array-bounds -Wno-stringop-overflow>)
endif()
# gcc takes a tenth less time if it rarely collects its garbage, and then needs up to 3 GB for a unit. Ninja runs two
# compilers more than there are processors.
cmake_host_system_information(RESULT memory_mb QUERY TOTAL_PHYSICAL_MEMORY)
cmake_host_system_information(RESULT processors QUERY NUMBER_OF_LOGICAL_CORES)
math(EXPR memory_mb "${memory_mb} / (${processors} + 2)")
if(PROJECT_IS_TOP_LEVEL AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND memory_mb GREATER 5000)
  target_compile_options(holdfast_flags INTERFACE --param=ggc-min-heapsize=1500000)
endif()
if(HOLDFAST_SANITIZE STREQUAL "address")
  set(sanitizers -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer)
  if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    # The check of vptr needs a free descriptor, of which some tests leave none. gcc defines the macro itself.
    list(APPEND sanitizers -fno-sanitize=function,vptr -D__SANITIZE_ADDRESS__=1)
  endif()
elseif(HOLDFAST_SANITIZE STREQUAL "thread")
  set(sanitizers -fsanitize=thread -fno-omit-frame-pointer)
  if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    list(APPEND sanitizers -D__SANITIZE_THREAD__=1)
  endif()
elseif(HOLDFAST_SANITIZE MATCHES "^fuzzer")
  # Ten times as many inputs where the library's own checks are all; the rest is for long runs.
  set(sanitizers -fsanitize=fuzzer-no-link -D_GLIBCXX_ASSERTIONS -fno-omit-frame-pointer -O2 -g1)
  if(HOLDFAST_SANITIZE STREQUAL "fuzzer-address")
    list(APPEND sanitizers -fsanitize=address,undefined -fno-sanitize=function
      -fno-sanitize-recover=all)
  endif()
elseif(HOLDFAST_SANITIZE)
  message(FATAL_ERROR "HOLDFAST_SANITIZE is address, thread, fuzzer, fuzzer-address or empty, not '${HOLDFAST_SANITIZE}'")
endif()
target_compile_options(holdfast_flags INTERFACE ${sanitizers})
target_link_options(holdfast_flags INTERFACE ${sanitizers})

# compile_in_units(TARGET [FOLDERS]): the compiler takes all sources of a target as one, or those of each folder,
# in a third of the time or less. So names in unnamed namespaces must not clash within a unit.
option(HOLDFAST_UNITS "Compile many sources as one" ON)
function(compile_in_units target)
  if(NOT HOLDFAST_UNITS)
    return()
  endif()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  set(unit all)
  foreach(source IN LISTS sources)
    if(FOLDERS IN_LIST ARGN)
      cmake_path(GET source PARENT_PATH folder)
      string(REGEX REPLACE "/core/(cluster|engine|nodes)$" /core folder "${folder}")  # The engine is faster as one unit.
      string(MAKE_C_IDENTIFIER "in${folder}" unit)
    endif()
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${unit})
  endforeach()
endfunction()

set(scripts acquire acquire_all finalise release extend repair inspect admit open fire withdraw ended job wait leave
  present share_acquire share_extend share_release share_resize want fenced_set scan list break purge heartbeat
  examine)
file(GLOB script_parts CONFIGURE_DEPENDS lib/lock/core/scripts/parts/*.lua)
list(TRANSFORM scripts PREPEND ${PROJECT_SOURCE_DIR}/lib/lock/core/scripts/)
list(TRANSFORM scripts APPEND .lua)
list(JOIN scripts "," scripts_argument)
add_custom_command(
  OUTPUT ${PROJECT_BINARY_DIR}/scripts.cc
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${PROJECT_BINARY_DIR}/scripts.cc -DSCRIPTS=${scripts_argument}
          -P ${PROJECT_SOURCE_DIR}/lib/lock/core/scripts/embed.cmake
  DEPENDS ${scripts} ${script_parts} lib/lock/core/scripts/embed.cmake
  VERBATIM)

# Before the core, since the compiler takes longest for it and so has to begin with it.
file(GLOB library_sources CONFIGURE_DEPENDS lib/net/*.cc lib/redis/*.cc lib/redis/wire/*.cc lib/redis/cluster/*.cc
  lib/lock/*.cc lib/lock/admin/*.cc lib/cache/*.cc lib/schedule/*.cc lib/schedule/cron/*.cc lib/config/*.cc)
add_library(holdfast ${library_sources})

# The protocol, without any I/O: this target does not know of Asio's settings, and
# tests/core/layers_test.cmake holds it to that.
file(GLOB_RECURSE core_sources CONFIGURE_DEPENDS lib/base/*.cc lib/metrics/*.cc lib/redis/core/*.cc
  lib/lock/core/*.cc lib/jobs/*.cc)
add_library(holdfast_core OBJECT ${core_sources} ${PROJECT_BINARY_DIR}/scripts.cc)
target_include_directories(holdfast_core PUBLIC lib include PRIVATE ${HIREDIS_INCLUDE_DIR})
target_link_libraries(holdfast_core PUBLIC absl::status absl::statusor absl::any_invocable absl::flat_hash_map
  absl::inlined_vector absl::time
  PRIVATE holdfast_flags)

target_sources(holdfast PRIVATE $<TARGET_OBJECTS:holdfast_core>)
add_library(holdfast::holdfast ALIAS holdfast)
compile_in_units(holdfast_core FOLDERS)
compile_in_units(holdfast)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # Without this, gcc inlines less in a unit than in its sources alone. With -O3 it saves callers some 3 %
  # of their processor time.
  target_compile_options(holdfast_core PRIVATE --param=large-unit-insns=200000)
endif()
# Outside the core, both together save 2 %, and make the compiler take a third longer.
target_compile_options(holdfast PRIVATE $<$<CONFIG:Release>:-O2>)
target_include_directories(holdfast PUBLIC $<INSTALL_INTERFACE:include>
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include> $<BUILD_INTERFACE:${ASIO_INCLUDE_DIR}>
  PRIVATE lib ${HIREDIS_INCLUDE_DIR})
target_compile_features(holdfast PUBLIC cxx_std_20)
# Whether Asio 1.22 finds std::aligned_alloc depends on what was included before it, and files that
# differ in that free each other's memory.
target_compile_definitions(holdfast PUBLIC ASIO_STANDALONE ASIO_DISABLE_STD_ALIGNED_ALLOC PRIVATE ASIO_NO_DEPRECATED)
# clang 14 has coroutines, but not under the names by which Asio 1.22 and the standard library look for
# them. Whoever includes the headers needs the same.
set(old_clang $<AND:$<CXX_COMPILER_ID:Clang>,$<VERSION_LESS:$<CXX_COMPILER_VERSION>,17>>)
target_compile_definitions(holdfast PUBLIC $<${old_clang}:__cpp_impl_coroutine=201902L>
  $<${old_clang}:ASIO_HAS_CO_AWAIT=1> $<${old_clang}:ASIO_HAS_STD_COROUTINE=1>)
target_compile_options(holdfast PUBLIC $<${old_clang}:-Wno-builtin-macro-redefined>
  $<${old_clang}:-Wno-reserved-macro-identifier>)
target_link_libraries(holdfast PUBLIC absl::status absl::statusor absl::any_invocable absl::flat_hash_map
  absl::inlined_vector absl::time
  Threads::Threads
  PRIVATE $<BUILD_INTERFACE:holdfast_flags> $<BUILD_INTERFACE:${HIREDIS_LIBRARY}> OpenSSL::SSL OpenSSL::Crypto
  ${yaml_cpp})
# A user's shared library may contain the static one. The compiler may then inline our functions only if
# other libraries cannot replace them.
if(BUILD_SHARED_LIBS OR NOT DEFINED CMAKE_POSITION_INDEPENDENT_CODE)
  set_target_properties(holdfast_core holdfast PROPERTIES POSITION_INDEPENDENT_CODE ON)
endif()
foreach(target holdfast_core holdfast)
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-fno-semantic-interposition>)
endforeach()
set_target_properties(holdfast PROPERTIES VERSION ${PROJECT_VERSION}
  SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})

get_target_property(position_independent holdfast POSITION_INDEPENDENT_CODE)
if(HOLDFAST_BUILD_C AND position_independent AND NOT HOLDFAST_PORTABLE)
  add_subdirectory(lib/bindings/c)
endif()

add_subdirectory(lib/testing)

if(HOLDFAST_BUILD_PROGRAM)
  file(GLOB_RECURSE program_sources CONFIGURE_DEPENDS lib/cli/*.cc)
  find_unless_defined(CLI11 CLI11::CLI11)
  find_unless_defined(nlohmann_json nlohmann_json::nlohmann_json)
  add_executable(holdfast_program ${program_sources})
  set_target_properties(holdfast_program PROPERTIES OUTPUT_NAME holdfast)
  compile_in_units(holdfast_program)
  # The program waits more than it computes.
  target_compile_options(holdfast_program PRIVATE $<$<CONFIG:Release>:-O1>)
  target_include_directories(holdfast_program PRIVATE lib)
  target_link_libraries(holdfast_program PRIVATE holdfast holdfast_flags CLI11::CLI11
    nlohmann_json::nlohmann_json)
  include(scripts/package/static_program.cmake)
endif()

if(HOLDFAST_SANITIZE MATCHES "^fuzzer")
  add_subdirectory(tests/fuzz)
elseif(HOLDFAST_BUILD_TESTS AND HOLDFAST_BUILD_PROGRAM)
  enable_testing()
  add_subdirectory(tests)
endif()
if(HOLDFAST_BUILD_BENCH)
  add_subdirectory(bench)
endif()
if(HOLDFAST_INSTALL)
  include(scripts/package/install.cmake)
endif()
