# The Debian packages that `cpack` makes: holdfast, libholdfast-c1 and libholdfast-dev.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_CONTACT "The Holdfast authors <holdfast@localhost>")
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_COMPRESSION_TYPE xz)
set(CPACK_DEBIAN_PACKAGE_SOURCE holdfast)
set(CPACK_STRIP_FILES ON)
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/documents.cmake)

set(CPACK_COMPONENTS_ALL dev)
set(CPACK_DEBIAN_DEV_PACKAGE_NAME libholdfast-dev)
set(CPACK_DEBIAN_DEV_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_DEV_PACKAGE_DEPENDS "libasio-dev, libhiredis-dev, libabsl-dev, libssl-dev, libyaml-cpp-dev")
set(CPACK_DEBIAN_DEV_PACKAGE_RECOMMENDS "liblua5.1-0-dev, pkgconf")  # Lua is for holdfast::testing.
set(CPACK_DEBIAN_DEV_PACKAGE_SUGGESTS holdfast)  # For the manual.
set(CPACK_COMPONENT_DEV_DESCRIPTION
"Holdfast provides locks across processes and hosts, on Redis or Valkey.

This package has the headers for C and C++, the static C++ library, and the
files for CMake and pkg-config.")

if(TARGET holdfast_c)
  list(APPEND CPACK_COMPONENTS_ALL runtime)
  string(APPEND CPACK_DEBIAN_DEV_PACKAGE_DEPENDS ", libholdfast-c1 (= ${PROJECT_VERSION})")
  set(CPACK_DEBIAN_RUNTIME_PACKAGE_NAME libholdfast-c1)
  set(CPACK_DEBIAN_RUNTIME_PACKAGE_SECTION libs)
  set(CPACK_DEBIAN_RUNTIME_PACKAGE_SHLIBDEPS ON)
  # CPack's own shlibs file would come with scripts that call ldconfig, where Debian wants a trigger.
  set(control ${PROJECT_BINARY_DIR}/debian)
  file(WRITE ${control}/shlibs "libholdfast_c 1 libholdfast-c1 (>= ${PROJECT_VERSION})\n")
  file(WRITE ${control}/triggers "activate-noawait ldconfig\n")
  # CPack's setting for strict permissions would make the triggers executable.
  file(CHMOD ${control}/shlibs ${control}/triggers PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
  set(CPACK_DEBIAN_RUNTIME_PACKAGE_CONTROL_EXTRA ${control}/shlibs ${control}/triggers)
  set(CPACK_COMPONENT_RUNTIME_DESCRIPTION
"Holdfast provides locks across processes and hosts, on Redis or Valkey.

This package has the shared C library.")
endif()

if(TARGET holdfast_program)
  list(APPEND CPACK_COMPONENTS_ALL program)
  set(CPACK_DEBIAN_PROGRAM_PACKAGE_NAME holdfast)
  set(CPACK_DEBIAN_PROGRAM_PACKAGE_SECTION utils)
  set(CPACK_DEBIAN_PROGRAM_PACKAGE_SHLIBDEPS ON)
  set(CPACK_DEBIAN_PROGRAM_PACKAGE_RECOMMENDS tzdata)  # For `holdfast schedule`.
  set(CPACK_DEBIAN_PROGRAM_PACKAGE_SUGGESTS redis-server)
  set(CPACK_COMPONENT_PROGRAM_DESCRIPTION
"Holdfast provides locks across processes and hosts, on Redis or Valkey.

This package has the manual, and the program for shell scripts and cron jobs.
It runs a command while it holds a lock, or on one host at each scheduled time.")
endif()
include(CPack)
