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
