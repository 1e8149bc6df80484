cmake_minimum_required(VERSION 4.4)
file(STRINGS include/holdfast/version.h version REGEX "^#define HOLDFAST_VERSION ")
string(REGEX MATCH "[0-9.]+" version "${version}")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS include/holdfast/version.h)
project(holdfast VERSION ${version} DESCRIPTION "Distributed locks on Redis" LANGUAGES CXX)

option(HOLDFAST_DEVELOPER "Warnings are errors" OFF)
option(HOLDFAST_BUILD_PROGRAM "Build the program" ${PROJECT_IS_TOP_LEVEL})
option(HOLDFAST_BUILD_C "Build the C interface, a shared library" ${PROJECT_IS_TOP_LEVEL})
option(HOLDFAST_BUILD_TESTS "Build the tests" OFF)
option(HOLDFAST_BUILD_BENCH "Build the benchmarks" OFF)
option(HOLDFAST_INSTALL "Install what is built" ${PROJECT_IS_TOP_LEVEL})
option(HOLDFAST_UNITS "Compile many sources as one translation unit" ON)
option(HOLDFAST_PORTABLE "Link all libraries but the C library into the program" OFF)
set(HOLDFAST_SANITIZE "" CACHE STRING
  "address (with undefined behaviour), thread, fuzzer or fuzzer-address (clang: the fuzz targets alone), or nothing")

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()

include(scripts/cmake/dependencies.cmake)
if(HOLDFAST_PORTABLE OR PROJECT_IS_TOP_LEVEL AND NOT BUILD_SHARED_LIBS)
  include(scripts/package/static_libraries.cmake)
endif()
include(scripts/cmake/hiredis.cmake)
include(scripts/cmake/asio.cmake)

include(scripts/cmake/flags.cmake)
include(scripts/cmake/units.cmake)

file(GLOB_RECURSE lua_files CONFIGURE_DEPENDS lib/scripts/*.lua)
# Its time stamp tells that a file was removed, which changes no other input.
file(CONFIGURE OUTPUT lua_files.txt CONTENT "${lua_files}")
add_custom_command(
  OUTPUT ${PROJECT_BINARY_DIR}/scripts.cc
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${PROJECT_BINARY_DIR}
    -P ${PROJECT_SOURCE_DIR}/scripts/cmake/assemble_lua.cmake
  DEPENDS ${lua_files} ${PROJECT_BINARY_DIR}/lua_files.txt scripts/cmake/assemble_lua.cmake
  VERBATIM)
add_custom_target(holdfast_lua DEPENDS ${PROJECT_BINARY_DIR}/scripts.cc)

# Ninja starts targets in the order of their definitions, so those that take longest to compile come first.
if(HOLDFAST_BUILD_PROGRAM)
  file(GLOB_RECURSE program_sources CONFIGURE_DEPENDS lib/cli/*.cc)
  add_executable(holdfast_program ${program_sources})
  set_target_properties(holdfast_program PROPERTIES OUTPUT_NAME holdfast)
  target_include_directories(holdfast_program PRIVATE lib)
  target_link_libraries(holdfast_program PRIVATE holdfast holdfast_flags CLI11::CLI11
    nlohmann_json::nlohmann_json)
  target_link_options(holdfast_program PRIVATE ${holdfast_static_runtime})
endif()

file(GLOB library_sources CONFIGURE_DEPENDS lib/net/*.cc lib/redis/*.cc lib/redis/wire/*.cc lib/redis/cluster/*.cc
  lib/lock/*.cc lib/lock/admin/*.cc lib/cache/*.cc lib/jobs/*.cc lib/jobs/admin/*.cc lib/jobs/cron/*.cc
  lib/config/*.cc)
add_library(holdfast ${library_sources})

# The protocol, without any I/O: this target does not know of Asio's settings, and
# tests/core/layers_test.cmake holds it to that.
file(GLOB_RECURSE core_sources CONFIGURE_DEPENDS lib/base/*.cc lib/metrics/*.cc lib/redis/core/*.cc
  lib/lock/core/*.cc lib/jobs/core/*.cc)
add_library(holdfast_core OBJECT ${core_sources} ${PROJECT_BINARY_DIR}/scripts.cc)
target_include_directories(holdfast_core PUBLIC lib include)
target_link_libraries(holdfast_core PUBLIC absl::status absl::statusor absl::any_invocable absl::flat_hash_map
  absl::inlined_vector absl::time ${private_hiredis}
  PRIVATE holdfast_flags holdfast_hiredis)

target_sources(holdfast PRIVATE $<TARGET_OBJECTS:holdfast_core> ${private_hiredis})
# This also refuses an old Asio, which should happen before anything else compiles.
add_dependencies(holdfast_core holdfast_asio_version holdfast_lua)
add_dependencies(holdfast holdfast_asio_version)
add_library(holdfast::holdfast ALIAS holdfast)
target_include_directories(holdfast PUBLIC $<INSTALL_INTERFACE:include>
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include> $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/include>
  PRIVATE lib)
# The public headers need no more than this, so that a user may choose the standard.
target_compile_features(holdfast PUBLIC cxx_std_20)
# Whether Asio 1.22 finds std::aligned_alloc depends on what was included before it, and files that
# differ in that free each other's memory.
target_compile_definitions(holdfast PUBLIC ASIO_STANDALONE ASIO_DISABLE_STD_ALIGNED_ALLOC PRIVATE ASIO_NO_DEPRECATED)
# Asio 1.22 does not find the coroutines of clang. Whoever includes the headers needs the same definitions.
target_compile_definitions(holdfast PUBLIC "$<$<CXX_COMPILER_ID:Clang>:ASIO_HAS_CO_AWAIT=1;ASIO_HAS_STD_COROUTINE=1>")
target_link_libraries(holdfast PUBLIC absl::status absl::statusor absl::any_invocable absl::flat_hash_map
  absl::inlined_vector absl::time
  Threads::Threads $<BUILD_INTERFACE:holdfast_asio>
  PRIVATE $<BUILD_INTERFACE:holdfast_flags> $<BUILD_INTERFACE:${hiredis_to_link}> OpenSSL::SSL OpenSSL::Crypto
  ${yaml_cpp})
# A user's shared library may contain the static one.
if(BUILD_SHARED_LIBS OR NOT DEFINED CMAKE_POSITION_INDEPENDENT_CODE)
  set_target_properties(holdfast_core holdfast PROPERTIES POSITION_INDEPENDENT_CODE ON)
endif()
set_target_properties(holdfast PROPERTIES VERSION ${PROJECT_VERSION}
  SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})

get_target_property(position_independent holdfast POSITION_INDEPENDENT_CODE)
if(HOLDFAST_BUILD_C AND position_independent AND NOT HOLDFAST_PORTABLE)
  add_subdirectory(lib/bindings/c)
endif()

add_subdirectory(lib/testing)

if(HOLDFAST_BUILD_PROGRAM)
  include(scripts/package/static_program.cmake)
endif()

include(scripts/cmake/tuning.cmake)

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
