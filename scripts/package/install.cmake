# What `cmake --install` installs. Each component becomes a Debian package.
if(HOLDFAST_BUILD_TESTS OR HOLDFAST_BUILD_BENCH)
  set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY ON)  # They need not be built for packages.
endif()
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

set(cmake_dir ${CMAKE_INSTALL_LIBDIR}/cmake/holdfast)
install(DIRECTORY include/holdfast DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT dev)
install(FILES ${asio_version_header} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/holdfast/detail COMPONENT dev)
install(TARGETS holdfast EXPORT holdfast
  ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT dev
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT dev)
install(EXPORT holdfast NAMESPACE holdfast:: FILE holdfastTargets.cmake DESTINATION ${cmake_dir}
  COMPONENT dev)

get_filename_component(lua_file "${HOLDFAST_LUA_LIBRARY}" NAME)  # Empty without Lua.
set(has_private_hiredis FALSE)
if(private_hiredis)
  set(has_private_hiredis TRUE)
endif()
configure_package_config_file(${CMAKE_CURRENT_LIST_DIR}/holdfastConfig.cmake.in
  ${PROJECT_BINARY_DIR}/holdfastConfig.cmake INSTALL_DESTINATION ${cmake_dir} PATH_VARS CMAKE_INSTALL_LIBDIR)
write_basic_package_version_file(${PROJECT_BINARY_DIR}/holdfastConfigVersion.cmake
  COMPATIBILITY AnyNewerVersion)
file(RELATIVE_PATH pc_to_prefix /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
# A program that links the static library must link its dependencies, too.
set(pc_requires "hiredis openssl yaml-cpp")
if(BUILD_SHARED_LIBS)
  set(pc_requires_private "${pc_requires}")
  set(pc_requires "")
endif()
if(absl_VERSION)
  set(pc_abseil_version "= ${absl_VERSION_MAJOR}")
endif()
configure_file(${CMAKE_CURRENT_LIST_DIR}/holdfast.pc.in ${PROJECT_BINARY_DIR}/holdfast.pc @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/holdfastConfig.cmake
  ${PROJECT_BINARY_DIR}/holdfastConfigVersion.cmake DESTINATION ${cmake_dir} COMPONENT dev)
install(FILES ${PROJECT_BINARY_DIR}/holdfast.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig
  COMPONENT dev)

if(TARGET holdfast_testing)
  # Optional, because a build of the program alone lacks it.
  install(TARGETS holdfast_testing EXPORT holdfast_testing
    ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT dev OPTIONAL)
  install(EXPORT holdfast_testing NAMESPACE holdfast:: FILE holdfastTesting.cmake DESTINATION ${cmake_dir}
    COMPONENT dev)
  cmake_path(GET HOLDFAST_LUA_LIBRARY PARENT_PATH lua_folder)
  if(lua_folder IN_LIST CMAKE_CXX_IMPLICIT_LINK_DIRECTORIES)
    string(REGEX REPLACE "^lib(.*)\\.(so|a)$" "-l\\1" pc_lua ${lua_file})
  else()
    set(pc_lua ${HOLDFAST_LUA_LIBRARY})
  endif()
  configure_file(${CMAKE_CURRENT_LIST_DIR}/holdfast-testing.pc.in ${PROJECT_BINARY_DIR}/holdfast-testing.pc @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/holdfast-testing.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig
    COMPONENT dev)
endif()

if(TARGET holdfast_c)
  # A CMake package of its own, because its users need neither a C++ compiler nor Abseil.
  install(TARGETS holdfast_c EXPORT holdfast_c
    LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT runtime NAMELINK_COMPONENT dev OPTIONAL)
  install(EXPORT holdfast_c NAMESPACE holdfast:: FILE holdfast-cConfig.cmake DESTINATION ${cmake_dir}-c COMPONENT dev)
  install(FILES ${PROJECT_BINARY_DIR}/holdfastConfigVersion.cmake RENAME holdfast-cConfigVersion.cmake
    DESTINATION ${cmake_dir}-c COMPONENT dev)
  configure_file(${CMAKE_CURRENT_LIST_DIR}/holdfast-c.pc.in ${PROJECT_BINARY_DIR}/holdfast-c.pc @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/holdfast-c.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT dev)
endif()

# install_licenses(COMPONENT FOLDER): only a release has the notices, for its static libraries.
function(install_licenses component folder)
  install(FILES LICENSE RENAME copyright DESTINATION ${folder} COMPONENT ${component})
  install(FILES ${PROJECT_BINARY_DIR}/bindings/native/THIRD-PARTY-NOTICES DESTINATION ${folder}
    COMPONENT ${component} OPTIONAL)
endfunction()

install_licenses(dev ${CMAKE_INSTALL_DATADIR}/doc/libholdfast-dev)
if(TARGET holdfast_c)
  install_licenses(runtime ${CMAKE_INSTALL_DATADIR}/doc/libholdfast-c1)
endif()

if(TARGET holdfast_program)
  install_licenses(program ${CMAKE_INSTALL_DOCDIR})
  # Libraries outside the system's folders, as in a conda environment, are still found after the installation.
  set_target_properties(holdfast_program PROPERTIES INSTALL_RPATH_USE_LINK_PATH ON)
  install(TARGETS holdfast_program RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT program)
  install(FILES docs/holdfast.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT program)
  install(FILES scripts/completion/holdfast.bash RENAME holdfast
    DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions COMPONENT program)
  install(FILES scripts/completion/holdfast.zsh RENAME _holdfast
    DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions COMPONENT program)
  install(DIRECTORY docs/examples DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT program
    USE_SOURCE_PERMISSIONS)

  # The manual has the layout of the checkout, so that its relative links work.
  install(FILES README.md DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT program)
  install(FILES bench/README.md DESTINATION ${CMAKE_INSTALL_DOCDIR}/bench COMPONENT program)
  install(DIRECTORY include DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT program)
  install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT program
    FILES_MATCHING PATTERN *.md PATTERN *.svg PATTERN *.png PATTERN *.txt PATTERN examples EXCLUDE)
  file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/manual)
  file(CREATE_LINK ../examples ${PROJECT_BINARY_DIR}/manual/examples SYMBOLIC)
  install(FILES ${PROJECT_BINARY_DIR}/manual/examples DESTINATION ${CMAKE_INSTALL_DOCDIR}/docs COMPONENT program)
endif()

include(${CMAKE_CURRENT_LIST_DIR}/debian/packages.cmake)
