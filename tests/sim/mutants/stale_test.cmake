# A mutant that does not fit the sources any more must fail the build, and by name:
#   cmake -DMUTATE=program -DSOURCE=directory -DLUA=directory -DWORK=directory -P stale_test.cmake
file(REMOVE_RECURSE ${WORK})
file(MAKE_DIRECTORY ${WORK})

function(expect_failure name text message)
  set(mutant ${WORK}/${name}.mutant)
  file(WRITE ${mutant} "${text}")
  execute_process(COMMAND ${MUTATE} ${SOURCE} ${LUA} ${WORK} ${mutant}
    RESULT_VARIABLE result ERROR_VARIABLE error)
  if(result EQUAL 0)
    message(SEND_ERROR "${name}: taken for good")
  elseif(NOT error MATCHES "${name}.mutant.*${message}")
    message(SEND_ERROR "${name}: the error does not say why: ${error}")
  endif()
endfunction()

set(head "# Rule 1: none.\n--- lib/lock/core/engine/validity.cc\n")
expect_failure(gone "${head}-  return a_line_that_was_there;\n" "does not have.*a_line_that_was")
expect_failure(twice "${head}-}\n" "more than once")
expect_failure(no_lines "${head}+  return sent;\n" "without '-'")
expect_failure(no_rule "--- lib/lock/core/engine/validity.cc\n-  return nth->until;\n" "which rule")
expect_failure(torn "${head}-  return nth->until;\n  return nth->until;\n" "neither")
expect_failure(same "${head}-  return nth->until;\n--- lib/lock/core/engine/validity.cc\n-  return nth->until;\n" "another hunk")

set(head "# Rule 1: none.\n--- lib/scripts/lock/acquire.lua\n")
expect_failure(lua_gone "${head}-return a_line_that_was_there\n" "does not have.*a_line_that_was")
expect_failure(lua_include "${head}--- include grant_attempts\n" "replaces an include")
