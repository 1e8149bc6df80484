# holdfast_static: the objects of the program, linked into one file that needs no library. The linker warns of
# getaddrinfo, getpwnam and dlopen; static_program.cc makes sure that they load nothing.
if(NOT PROJECT_IS_TOP_LEVEL OR BUILD_SHARED_LIBS OR HOLDFAST_SANITIZE)
  return()
endif()

if(TARGET yaml-cpp::yaml-cpp)
  get_target_property(archives yaml-cpp::yaml-cpp LOCATION)
else()
  get_target_property(archives yaml-cpp LOCATION)
endif()
if(NOT archives)  # A package manager's target may name no file.
  return()
endif()
list(APPEND archives ${HIREDIS_LIBRARY} ${OPENSSL_SSL_LIBRARY} ${OPENSSL_CRYPTO_LIBRARY})
list(TRANSFORM archives REPLACE "\\.so[.0-9]*$" ".a")
foreach(name z zstd)  # Some builds of OpenSSL need them.
  find_library(HOLDFAST_ARCHIVE_${name} NAMES lib${name}.a)
  if(HOLDFAST_ARCHIVE_${name})
    list(APPEND archives ${HOLDFAST_ARCHIVE_${name}})
  endif()
endforeach()
get_target_property(abseil holdfast LINK_LIBRARIES)
list(FILTER abseil INCLUDE REGEX "^absl::")  # static_libraries.cmake has made them static.
list(APPEND archives ${abseil})

add_executable(holdfast_static EXCLUDE_FROM_ALL ${CMAKE_CURRENT_LIST_DIR}/static_program.cc
  $<TARGET_OBJECTS:holdfast_program>)
set_target_properties(holdfast_static PROPERTIES OUTPUT_NAME holdfast-static)
target_include_directories(holdfast_static PRIVATE lib include ${OPENSSL_INCLUDE_DIR})
target_link_options(holdfast_static PRIVATE -static-pie LINKER:--gc-sections,-z,relro,-z,now)
target_link_libraries(holdfast_static PRIVATE holdfast_flags $<TARGET_FILE:holdfast> ${archives})
# A static program with a search path for libraries crashes at its start.
set_target_properties(holdfast_static PROPERTIES SKIP_BUILD_RPATH ON)
add_dependencies(holdfast_static holdfast_program)

# can_link_statically(RESULT): whether this host has all archives.
function(can_link_statically result)
  set(source ${PROJECT_BINARY_DIR}/static_probe.cc)
  file(WRITE ${source} "extern \"C\" void* SSL_CTX_new(void*); int main() { return !SSL_CTX_new(nullptr); }")
  try_compile(HOLDFAST_LINKS_STATICALLY ${PROJECT_BINARY_DIR} ${source}
    LINK_OPTIONS -static-pie LINK_LIBRARIES ${archives})
  set(${result} ${HOLDFAST_LINKS_STATICALLY} PARENT_SCOPE)
endfunction()
