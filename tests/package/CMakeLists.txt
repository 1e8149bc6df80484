# Builds the consumer as a user's project does: with the installed library, or, if HOLDFAST_GIT names a
# repository, with the library as part of the project. OWN_LIBRARIES are folders that the project adds first.
# Conan runs this project for its users.
cmake_minimum_required(VERSION 4.4)
project(consumer CXX)
foreach(folder IN LISTS OWN_LIBRARIES)
  cmake_path(GET folder FILENAME name)
  add_subdirectory(${folder} ${name} EXCLUDE_FROM_ALL SYSTEM)
endforeach()
if(HOLDFAST_GIT)
  include(FetchContent)
  FetchContent_Declare(holdfast GIT_REPOSITORY ${HOLDFAST_GIT} GIT_TAG ${HOLDFAST_TAG})
  FetchContent_MakeAvailable(holdfast)
else()
  find_package(holdfast 1.5 REQUIRED)
endif()
add_executable(consumer consumer.cc)
target_compile_options(consumer PRIVATE -Wall -Wextra -Werror)
target_link_libraries(consumer PRIVATE holdfast::holdfast)
