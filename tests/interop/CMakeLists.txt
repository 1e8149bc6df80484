# Holdfast as one of the peers; the others are scripts, whose modules scripts/test installs.
add_executable(holdfast_peer holdfast_peer.cc)
target_link_libraries(holdfast_peer PRIVATE holdfast holdfast_test_support holdfast_flags)

target_sources(interop_test PRIVATE peer.cc)
target_compile_definitions(interop_test PRIVATE
  HOLDFAST_PROGRAM="$<TARGET_FILE:holdfast_program>"
  HOLDFAST_BINDINGS="${PROJECT_BINARY_DIR}/bindings"
  HOLDFAST_PEER="$<TARGET_FILE:holdfast_peer>"
  HOLDFAST_PEER_SCRIPTS="${CMAKE_CURRENT_SOURCE_DIR}"
  HOLDFAST_PEER_MODULES="${PROJECT_BINARY_DIR}/interop")
add_dependencies(interop_test holdfast_program holdfast_peer)
