# holdfast_flags: the warnings and sanitizers of every target of this project, and of none of its users.
add_library(holdfast_flags INTERFACE)
# Warnings cost a twentieth of the compiler's time, which those who only install Holdfast need not spend.
if(PROJECT_IS_TOP_LEVEL AND (HOLDFAST_DEVELOPER OR NOT CMAKE_BUILD_TYPE STREQUAL "Release"))
  target_compile_options(holdfast_flags INTERFACE -Wall -Wextra -Wpedantic
    $<$<BOOL:${HOLDFAST_DEVELOPER}>:-Werror>)
endif()
# Abseil 20220623 includes <ciso646>, which has a #warning.
target_compile_options(holdfast_flags INTERFACE -Wno-cpp)
# Assertions name their source files, but a package must not depend on where it was built.
target_compile_options(holdfast_flags INTERFACE "$<$<CONFIG:Release>:-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=>")
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # gcc sees mismatched allocations in coroutine frames where there are none, warns of fences that
  # TSan does not follow, and takes the sources of a unit for headers, where a type must not depend
  # on unnamed namespaces. Where it optimises, it takes values for unset, and short strings for too short.
  target_compile_options(holdfast_flags INTERFACE -Wshadow=local -Wno-mismatched-new-delete
    -Wno-tsan -Wno-subobject-linkage
    $<$<CONFIG:Release>:-Wno-maybe-uninitialized -Wno-array-bounds -Wno-stringop-overflow>)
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

# Clang's counts of lines and conditions; gcc's would also count where exceptions may pass.
set(CMAKE_CXX_FLAGS_COVERAGE "-O0 -fprofile-instr-generate -fcoverage-mapping")
