# Unity builds: the compiler takes many sources as one translation unit, in a third of the time or less. So names in
# unnamed namespaces must not clash within a unit. HOLDFAST_UNITS=OFF compiles each source alone.

# compile_in_units(TARGET [FOLDER...]): one unit for the sources below each of these folders, and one for the rest.
# The folders are relative to the current one.
function(compile_in_units target)
  if(NOT HOLDFAST_UNITS)
    return()
  endif()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  foreach(source IN LISTS sources)
    set(unit all)
    foreach(folder IN LISTS ARGN)
      string(FIND "${source}" "${CMAKE_CURRENT_SOURCE_DIR}/${folder}/" position)
      if(position EQUAL 0)
        string(MAKE_C_IDENTIFIER "${folder}" unit)
      endif()
    endforeach()
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${unit})
  endforeach()
endfunction()

# add_unit(TARGET NAME LEVEL PATTERN...): the unit NAME takes those sources of the target that have no unit yet, and
# whose paths in lib/ or in the build folder begin with one of these regular expressions. A release build compiles
# the unit with -OLEVEL.
function(add_unit target name level)
  get_target_property(sources ${target} SOURCES_WITHOUT_UNIT)
  if(sources STREQUAL "sources-NOTFOUND")
    get_target_property(sources ${target} SOURCES)
  endif()
  list(JOIN ARGN "|" pattern)
  set(others "")
  set(members "")
  foreach(source IN LISTS sources)
    string(REPLACE "${PROJECT_SOURCE_DIR}/lib/" "" path "${source}")
    string(REPLACE "${PROJECT_BINARY_DIR}/" "" path "${path}")
    if(path MATCHES "^(${pattern})")
      list(APPEND members "${source}")
    else()
      list(APPEND others "${source}")
    endif()
  endforeach()
  set_property(TARGET ${target} PROPERTY SOURCES_WITHOUT_UNIT "${others}")

  set(compiled ${members})
  if(HOLDFAST_UNITS)
    # CMake's own units cannot have options of their own.
    set(compiled ${PROJECT_BINARY_DIR}/Unity/${name}.cc)
    list(JOIN members "\"\n#include \"" includes)
    file(CONFIGURE OUTPUT ${compiled} CONTENT "#include \"@includes@\"\n" @ONLY)
    target_sources(${target} PRIVATE ${compiled})
    set_property(SOURCE ${members} PROPERTY HEADER_FILE_ONLY ON)
  endif()
  set_property(SOURCE ${compiled} APPEND PROPERTY COMPILE_OPTIONS $<$<CONFIG:Release>:-O${level}>)
endfunction()
