# Finds the libraries that have a CMake package, and names what is missing or too old before anything compiles.
# A project that contains this one may bring its own targets.
include(${CMAKE_CURRENT_LIST_DIR}/refuse_dependency.cmake)

# find_unless_defined(PACKAGE TARGET NEEDED DEBIAN-PACKAGE): NEEDED is for the message.
macro(find_unless_defined package target needed debian_package)
  if(NOT TARGET ${target} AND NOT TARGET ${package})
    find_package(${package} QUIET)
    if(NOT ${package}_FOUND AND NOT TARGET ${target} AND NOT TARGET ${package})
      holdfast_refuse_missing("${needed}" ${debian_package})
    endif()
  endif()
endmacro()

# find_library_target(RESULT NAME...): the first of these names under which that project has a library, or nothing.
function(find_library_target result)
  set(${result} "" PARENT_SCOPE)
  foreach(name IN LISTS ARGN)
    if(TARGET ${name})
      get_target_property(type ${name} TYPE)
      if(type MATCHES "_LIBRARY$")
        set(${result} ${name} PARENT_SCOPE)
        return()
      endif()
    endif()
  endforeach()
endfunction()

# holdfast_library_folders_beside(RESULT INCLUDE-FOLDER): where the library for these headers is usually installed.
function(holdfast_library_folders_beside result include_folder)
  string(REGEX REPLACE "/include(/[^/]*)?$" "" prefix "${include_folder}")
  set(${result} ${prefix}/lib/${CMAKE_LIBRARY_ARCHITECTURE} ${prefix}/lib64 ${prefix}/lib PARENT_SCOPE)
endfunction()

function(holdfast_check_compiler)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
    holdfast_refuse_old("gcc 16 or later" "${CMAKE_CXX_COMPILER} is gcc ${CMAKE_CXX_COMPILER_VERSION}" CXX)
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 20)
    holdfast_refuse_old("clang 20 or later" "${CMAKE_CXX_COMPILER} is clang ${CMAKE_CXX_COMPILER_VERSION}" CXX)
  endif()
  # A new clang uses the system's standard library, which may be much older.
  set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
  try_compile(has_library
    SOURCE_FROM_CONTENT library.cc "#include <version>\nstatic_assert(__cpp_lib_ranges_contains > 0);" NO_CACHE)
  if(NOT has_library)
    holdfast_refuse_dependency("a standard library for C++23" "${CMAKE_CXX_COMPILER} uses an older one"
      "Install gcc 16, add --gcc-install-dir=FOLDER-OF-ITS-libgcc.a to CXXFLAGS, and use a new build folder.")
  endif()
endfunction()

holdfast_check_compiler()
find_package(Threads REQUIRED)

set(needed "Abseil 20220623 or later")
find_unless_defined(absl absl::status "${needed}" libabsl-dev)
# Builds from Abseil's main branch have no version, so this looks for the newest part that Holdfast uses.
if(absl_FOUND AND NOT TARGET absl::any_invocable)
  holdfast_refuse_old("${needed}" "${absl_DIR} has Abseil ${absl_VERSION}" CMAKE_PREFIX_PATH)
endif()

set(needed "OpenSSL 3.0 or later")
find_package(OpenSSL QUIET)
if(NOT TARGET OpenSSL::SSL)
  holdfast_refuse_missing("${needed}" libssl-dev)
endif()
# OPENSSL_VERSION would not do, because the forks of OpenSSL report old numbers too.
if(EXISTS "${OPENSSL_INCLUDE_DIR}/openssl/opensslv.h")
  file(STRINGS "${OPENSSL_INCLUDE_DIR}/openssl/opensslv.h" is_openssl_1 REGEX "OPENSSL_VERSION_TEXT +\"OpenSSL 1\\.")
  if(is_openssl_1)
    holdfast_refuse_old("${needed}" "${OPENSSL_INCLUDE_DIR} has OpenSSL ${OPENSSL_VERSION}" OPENSSL_ROOT_DIR)
  endif()
endif()

find_unless_defined(yaml-cpp yaml-cpp::yaml-cpp yaml-cpp libyaml-cpp-dev)
# yaml-cpp 0.7 has the short name alone, and later versions may have the long one alone.
set(yaml_cpp $<IF:$<TARGET_EXISTS:yaml-cpp::yaml-cpp>,yaml-cpp::yaml-cpp,yaml-cpp>)

if(HOLDFAST_BUILD_PROGRAM)
  find_unless_defined(CLI11 CLI11::CLI11 "CLI11 for its program" libcli11-dev)
  set(needed "nlohmann-json 3.9 or later for its program")
  find_unless_defined(nlohmann_json nlohmann_json::nlohmann_json "${needed}" nlohmann-json3-dev)
  if(nlohmann_json_VERSION AND nlohmann_json_VERSION VERSION_LESS 3.9)
    holdfast_refuse_old("${needed}" "${nlohmann_json_DIR} has version ${nlohmann_json_VERSION}" CMAKE_PREFIX_PATH)
  endif()
endif()
