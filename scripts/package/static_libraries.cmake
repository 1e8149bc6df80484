# Lets all targets of this project link static libraries instead of shared ones.
function(static_of result library)
  string(REGEX REPLACE "\\.so[.0-9]*$" ".a" static "${library}")
  if(NOT EXISTS "${static}")
    if(HOLDFAST_PORTABLE)
      message(FATAL_ERROR "HOLDFAST_PORTABLE: there is no ${static} beside ${library}")
    endif()
    set(static "${library}")
  endif()
  set(${result} "${static}" PARENT_SCOPE)
endfunction()

# link_statically(PATTERN): replaces the shared libraries of those imported targets whose names match.
function(link_statically pattern)
  get_property(imported DIRECTORY PROPERTY IMPORTED_TARGETS)
  list(FILTER imported INCLUDE REGEX "${pattern}")
  foreach(target IN LISTS imported)
    foreach(property IMPORTED_LOCATION IMPORTED_LOCATION_NONE IMPORTED_LOCATION_RELEASE)
      get_target_property(location ${target} ${property})
      if(location MATCHES "\\.so[.0-9]*$")
        static_of(static "${location}")
        set_property(GLOBAL APPEND PROPERTY HOLDFAST_REPLACED_LIBRARIES "${location}")
        set_target_properties(${target} PROPERTIES ${property} "${static}")
      endif()
    endforeach()
  endforeach()
endfunction()

if(HOLDFAST_PORTABLE)
  # The program needs nothing but the C library, and runs on hosts where nothing can be installed.
  link_statically(".")
  add_link_options(-static-libstdc++ -static-libgcc)
else()
  # The system takes a third of the program's start to load Abseil's 28 shared libraries.
  link_statically("^absl::")
  # Debian's packages are installed on hosts whose C++ runtime is older than the compiler's. So on a system with
  # multiarch directories, the program contains the runtime. The C library does not, because it must use the shared
  # yaml-cpp, whose exceptions would then upset std::uncaught_exceptions() in the user's program.
  if(CMAKE_LIBRARY_ARCHITECTURE AND NOT HOLDFAST_SANITIZE)
    set(holdfast_static_runtime -static-libstdc++)
    link_statically("^yaml-cpp")  # The shared one would load a second runtime into the program.
  endif()
endif()
