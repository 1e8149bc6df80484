# libholdfast_c: the C interface. It contains the C++ library, and exports none of it.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
add_library(holdfast_c_objects OBJECT ${sources})
compile_in_units(holdfast_c_objects)
set_target_properties(holdfast_c_objects PROPERTIES POSITION_INDEPENDENT_CODE ON)
target_include_directories(holdfast_c_objects PRIVATE ../..)
target_compile_options(holdfast_c_objects PRIVATE $<$<CONFIG:Release>:-O2>)
target_link_libraries(holdfast_c_objects PRIVATE holdfast holdfast_flags)

# The target `holdfast` may link a static Abseil and yaml-cpp, and those of Debian cannot be part of a shared library.
get_property(shared_libraries GLOBAL PROPERTY HOLDFAST_REPLACED_LIBRARIES)
set(dependencies holdfast)
if(shared_libraries)
  set(dependencies ${shared_libraries} ${hiredis_to_link} ${yaml_cpp} Threads::Threads ${CMAKE_DL_LIBS})
  if(NOT shared_libraries MATCHES "libabsl_")  # This Abseil has only static libraries.
    list(APPEND dependencies "$<FILTER:$<TARGET_PROPERTY:holdfast,LINK_LIBRARIES>,INCLUDE,^absl::>")
  endif()
endif()

# add_c_library(TARGET OPENSSL-LIBRARY...)
function(add_c_library target)
  set(exports ${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
  add_library(${target} SHARED $<TARGET_OBJECTS:holdfast_c_objects>)
  set_target_properties(${target} PROPERTIES OUTPUT_NAME holdfast_c SOVERSION 1 LINK_DEPENDS ${exports})
  target_include_directories(${target} INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
    $<INSTALL_INTERFACE:include>)
  # One thread of the library lives as long as the process, so the library must never be unloaded.
  # The options have -Wl, because zig does not accept what CMake makes of LINKER:.
  target_link_options(${target} PRIVATE -Wl,--version-script=${exports},-z,nodelete,--as-needed,--gc-sections)
  target_link_libraries(${target} PRIVATE holdfast_flags $<TARGET_LINKER_FILE:holdfast> ${ARGN} ${dependencies})
  add_dependencies(${target} holdfast)
endfunction()

add_c_library(holdfast_c OpenSSL::SSL OpenSSL::Crypto)
add_library(holdfast::c ALIAS holdfast_c)
set_target_properties(holdfast_c PROPERTIES EXPORT_NAME c INSTALL_RPATH_USE_LINK_PATH ON)

# The copy for the Node and Python packages, which scripts/package/native.sh completes. Its OpenSSL is linked
# statically, because the executable of Node exports another one.
string(REGEX REPLACE "\\.so[.0-9]*(;|$)" ".a\\1" openssl "${OPENSSL_SSL_LIBRARY};${OPENSSL_CRYPTO_LIBRARY}")
set(HOLDFAST_STATIC_OPENSSL "${openssl}" CACHE INTERNAL "The scripts check that these files exist")
# A static OpenSSL may need these libraries. Unused ones are not linked.
foreach(name z zstd)
  find_library(HOLDFAST_LIB_${name} NAMES lib${name}.so.1)
  if(HOLDFAST_LIB_${name})
    list(APPEND openssl ${HOLDFAST_LIB_${name}})
  endif()
endforeach()
set(CMAKE_LIBRARY_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/bundled)
add_c_library(holdfast_c_bundled ${openssl})
# Unlike RUNPATH, RPATH also applies to the libraries that the dependencies need.
set_target_properties(holdfast_c_bundled PROPERTIES EXCLUDE_FROM_ALL ON BUILD_RPATH "$ORIGIN" NO_SONAME ON SUFFIX .so.1)
# The packages are deployed to hosts and images whose C++ runtime is older than the compiler's. Beside a shared
# yaml-cpp, a YAML error then leaves std::uncaught_exceptions() raised, but the callers here are Node.js and Python.
target_link_options(holdfast_c_bundled PRIVATE $<$<CXX_COMPILER_ID:GNU>:-static-libstdc++>)
# Its own soname lets it share a process with the host's libholdfast_c, and with other versions of the packages.
target_link_options(holdfast_c_bundled PRIVATE -Wl,-soname,libholdfast_c-${PROJECT_VERSION}.so
  -Wl,--disable-new-dtags,--strip-all,--no-undefined)
