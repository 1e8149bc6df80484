# Chooses the Asio to compile with, and records its version for include/holdfast/detail/asio_check.h.
#   holdfast_asio        a target with Asio's headers
#   asio_version_header  the generated header

add_library(holdfast_asio INTERFACE)
find_library_target(parents_asio asio::asio Asio::Asio Asio::asio asio PkgConfig::asio PkgConfig::ASIO)
if(parents_asio)
  target_link_libraries(holdfast_asio INTERFACE ${parents_asio})
else()
  find_path(ASIO_INCLUDE_DIR asio.hpp REQUIRED)
  target_include_directories(holdfast_asio INTERFACE ${ASIO_INCLUDE_DIR})
endif()

# Only the compiler knows which Asio comes first: flags, or a project that contains this one, may add another.
file(CONFIGURE OUTPUT asio_version.cc CONTENT [[
#include "asio/version.hpp"
#define QUOTE(number) #number
#define TEXT_OF(number) QUOTE(number)
const char* AsioVersion() { return "ASIO_VERSION=" TEXT_OF(ASIO_VERSION); }
]])
add_library(holdfast_asio_version OBJECT ${PROJECT_BINARY_DIR}/asio_version.cc)
target_include_directories(holdfast_asio_version PRIVATE $<TARGET_PROPERTY:holdfast,INCLUDE_DIRECTORIES>)
target_compile_options(holdfast_asio_version PRIVATE -fno-lto)  # The text must be readable in the object file.

set(asio_version_header ${PROJECT_BINARY_DIR}/include/holdfast/detail/asio_version.h)
add_custom_command(
  OUTPUT ${asio_version_header}
  COMMAND ${CMAKE_COMMAND} -DOBJECT=$<TARGET_OBJECTS:holdfast_asio_version> -DOUTPUT=${asio_version_header}
    -P ${CMAKE_CURRENT_LIST_DIR}/write_asio_version.cmake
  DEPENDS holdfast_asio_version $<TARGET_OBJECTS:holdfast_asio_version>
    ${CMAKE_CURRENT_LIST_DIR}/write_asio_version.cmake
  VERBATIM)
