# The protocol's rules as models, searched exhaustively; scripts/soak makes the long searches (label
# soak). Each variant of a model has to hold or to be
# broken as its line says.
add_library(holdfast_model OBJECT token_model.cc token_moves.cc token_state.cc
  stream_model.cc)
target_include_directories(holdfast_model PUBLIC ..)
# Searches of some million states: -O2 also where the rest is built to be debugged.
target_compile_options(holdfast_model PRIVATE -O2)
target_link_libraries(holdfast_model PRIVATE holdfast_flags)

function(holdfast_model_program name source)
  add_executable(model_${name} ${source})
  target_compile_options(model_${name} PRIVATE -O2)
  target_link_libraries(model_${name} PRIVATE holdfast_model holdfast_flags)
endfunction()

# The program with these arguments. With sanitizers only the small searches are made.
function(holdfast_model_test name program)
  add_test(NAME model_${name} COMMAND model_${program} ${ARGN})
  set_tests_properties(model_${name} PROPERTIES LABELS model TIMEOUT 600)
endfunction()

foreach(name tokens streams)
  holdfast_model_program(${name} ${name}.cc)
  holdfast_model_test(${name}_small ${name} --small)
  if(NOT HOLDFAST_SANITIZE)
    holdfast_model_test(${name}_large ${name} --large)
    set_tests_properties(model_${name}_large PROPERTIES LABELS soak)
  endif()
endforeach()
