# holdfast::testing: in-memory nodes for users' unit tests. The simulator shares their model of Redis.

function(holdfast_is_lua_51 result folder)
  file(STRINGS ${folder}/lua.h version REGEX "define LUA_VERSION_NUM.*501")
  if(NOT version)
    set(${result} FALSE PARENT_SCOPE)
  endif()
endfunction()

# find_package(Lua) would replace the cache entries of a project that contains this one and uses another Lua.
set(lua_names lua5.1 lua-5.1 lua51 lua)
find_path(HOLDFAST_LUA_INCLUDE_DIR lua.h PATH_SUFFIXES ${lua_names} VALIDATOR holdfast_is_lua_51)
if(HOLDFAST_LUA_INCLUDE_DIR)
  # Prefer the library that belongs to these headers, even if another copy has a more specific name.
  holdfast_library_folders_beside(lua_folders "${HOLDFAST_LUA_INCLUDE_DIR}")
  find_library(HOLDFAST_LUA_LIBRARY NAMES ${lua_names} PATHS ${lua_folders} NO_DEFAULT_PATH)
  find_library(HOLDFAST_LUA_LIBRARY NAMES ${lua_names})
endif()
if(NOT HOLDFAST_LUA_INCLUDE_DIR OR NOT HOLDFAST_LUA_LIBRARY)
  message(STATUS "holdfast::testing is not built, because Lua 5.1 was not found")
  return()
endif()

file(GLOB model_sources CONFIGURE_DEPENDS model/*.cc)
add_library(holdfast_redis_model OBJECT ${model_sources})
target_include_directories(holdfast_redis_model PRIVATE ${HOLDFAST_LUA_INCLUDE_DIR})
target_link_libraries(holdfast_redis_model PRIVATE holdfast_core holdfast_flags)
target_compile_options(holdfast_redis_model PRIVATE $<$<CONFIG:Release>:-O2>)

file(GLOB testing_sources CONFIGURE_DEPENDS *.cc)
add_library(holdfast_testing STATIC ${testing_sources} $<TARGET_OBJECTS:holdfast_redis_model>)
add_library(holdfast::testing ALIAS holdfast_testing)
target_include_directories(holdfast_testing PRIVATE ..)
target_link_libraries(holdfast_testing PUBLIC holdfast
  PRIVATE $<BUILD_INTERFACE:holdfast_flags> "$<BUILD_INTERFACE:${HOLDFAST_LUA_LIBRARY}>")
target_compile_options(holdfast_testing PRIVATE $<$<CONFIG:Release>:-O1>)
set_target_properties(holdfast_testing PROPERTIES EXPORT_NAME testing)

foreach(target holdfast_redis_model holdfast_testing)
  compile_in_units(${target})
  set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON)
  if(NOT HOLDFAST_INSTALL)
    set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endforeach()
