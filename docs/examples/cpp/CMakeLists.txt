# Example programs. Install Holdfast, and then build and run them like this:
#   cmake -S . -B build && cmake --build build
#   eval "$(holdfast nodes up)" && build/first_lock
cmake_minimum_required(VERSION 3.22)
project(holdfast_examples CXX)

if(NOT TARGET holdfast::holdfast)
  find_package(holdfast 1.0 REQUIRED OPTIONAL_COMPONENTS testing)
endif()

foreach(example first_lock coroutine_service worker)
  add_executable(${example} ${example}.cc)
  target_link_libraries(${example} PRIVATE holdfast::holdfast)
endforeach()

find_package(GTest QUIET)
if(GTest_FOUND AND TARGET holdfast::testing)
  add_executable(unit_test unit_test.cc)
  target_link_libraries(unit_test PRIVATE holdfast::testing GTest::gtest_main)
else()
  message(STATUS "unit_test is not built: it needs GoogleTest and holdfast::testing")
endif()

find_package(Boost CONFIG QUIET)
if(Boost_FOUND)
  foreach(example boost_service beast_service)
    add_executable(${example} ${example}.cc)
    target_link_libraries(${example} PRIVATE holdfast::holdfast Boost::headers)
  endforeach()
else()
  message(STATUS "boost_service and beast_service are not built: they need Boost")
endif()
