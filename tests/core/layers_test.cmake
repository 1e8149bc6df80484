# Fails if a folder of lib/ includes what it may not, or if a part without I/O does I/O, starts
# threads or reads a clock. Also fails if one of the library's OBJECTS needs a symbol of a higher
# layer, which every program would then have to link:
#   cmake -DLIB=lib [-DNM=nm -DBUILD=directory -DOBJECTS=list] -P layers_test.cmake

cmake_minimum_required(VERSION 4.4)

# Each folder and what it may include, from the ground up: only folders that stand above it in this
# list, so there is no circle. lock/core also stands for the folders in `below_lock_core`.
set(folders
  "base:"
  "metrics: base"
  "net: base"
  "redis/core: base"
  "redis/core/cluster: base redis/core"
  "redis/wire: base net redis/core"
  "redis/cluster: base net redis/core redis/core/cluster redis/wire"
  "redis: base net redis/core redis/core/cluster redis/wire redis/cluster"
  "scripts: redis/core"
  "lock/core/connections: base redis/core scripts"
  "lock/core/admission: base redis/core scripts lock/core/connections"
  "lock/core/messages: base redis/core scripts lock/core/connections lock/core/admission"
  "lock/core/nodes: base redis/core scripts lock/core/connections lock/core/admission lock/core/messages"
  "lock/core: base redis/core scripts lock/core/connections lock/core/admission lock/core/messages"
  "lock/core/engine: base metrics redis/core lock/core"
  "lock: base metrics net redis/core redis/core/cluster redis/wire redis/cluster redis lock/core lock/core/engine"
  "lock/admin: base net redis/core lock/core lock"
  "cache: base net redis/core redis lock/core lock"
  "jobs/core: base lock/core"
  "jobs/cron: base net"
  "jobs/admin: base net lock/core lock lock/admin jobs/core jobs/cron"
  "jobs: base metrics net lock/core lock jobs/core jobs/cron jobs/admin"
  "testing/model: base redis/core scripts"
  "testing: base net redis/core lock/core lock testing/model"
  "config: base net redis/core lock/core"
  "bindings/c: base net lock/core lock config"
  "cli/common: base net redis/core redis/cluster lock/core config"
  "cli/jobs: base net lock/core jobs/core cli/common"
  "cli/doctor: base net redis/core lock/core config cli/common cli/jobs"
  "cli/locks: base net redis/core lock/core cli/common"
  "cli/run: base net lock/core jobs/core cli/common cli/jobs"
  "cli/jobs/file: base net lock/core jobs/core jobs/cron config cli/common cli/jobs"
  "cli/jobs/daemon: base metrics net lock/core jobs/core jobs/cron jobs/admin jobs config cli/common
    cli/jobs cli/run cli/jobs/file"
  "cli/jobs/command: base net lock/core jobs/core jobs/cron jobs/admin jobs config cli/common
    cli/jobs cli/jobs/file cli/jobs/daemon"
  "cli/nodes: base net lock/core cli/common"
  "cli/bench: base metrics net lock/core cli/common cli/nodes"
  "cli: base cli/common")
set(below_lock_core scripts lock/core/connections lock/core/admission lock/core/messages lock/core/nodes)
set(most_floors 14)

# The parts of the engine, from the bottom up. Each may include only those before it, and no
# other file may include any of them but the engine itself.
set(parts answers arguments requests outbox confirmations rounds leases extensions repairs releases queries run_records
  permits polling wait_queue retries queue_request_limiter kept_locks survival_check acquirer takeovers engine)

# The parts without I/O, and what no line of them may match.
set(pure base metrics redis/core redis/core/cluster ${below_lock_core} lock/core
  lock/core/engine jobs/core testing/model)
set(forbidden
  "#include *[<\"]asio"
  "#include *<(thread|mutex|shared_mutex|condition_variable|future|atomic|semaphore|stop_token)>"
  "#include *<(iostream|fstream|random|ctime|time\\.h|sys/.*|unistd\\.h|poll\\.h|netdb\\.h)>"
  "#include *[<\"](openssl|yaml-cpp)/"
  "#include *\"holdfast/(client|lock|blocking|redis|cache)\\.h\""
  "(steady_clock|system_clock|high_resolution_clock) *::"
  "(clock_gettime|gettimeofday|getrandom|random_device)"
  "[^a-z_]time\\((NULL|nullptr|0)\\)")

# A folder's floor is one above the highest that it may include.
set(known "")
foreach(entry IN LISTS folders)
  string(REGEX MATCH "^([^:]+):(.*)$" entry "${entry}")
  set(folder ${CMAKE_MATCH_1})
  separate_arguments(allowed UNIX_COMMAND "${CMAKE_MATCH_2}")
  if(lock/core IN_LIST allowed)
    list(APPEND allowed ${below_lock_core})
  endif()
  set(floor 1)
  set(reach_of_${folder} ${folder})  # The folder, and all that it may use through others.
  foreach(below IN LISTS allowed)
    if(NOT below IN_LIST known)
      message(SEND_ERROR "${folder} may not include ${below}, which stands on no floor below it")
      continue()
    endif()
    list(APPEND reach_of_${folder} ${reach_of_${below}})
    if(NOT floor_of_${below} LESS floor)
      math(EXPR floor "${floor_of_${below}} + 1")
    endif()
  endforeach()
  if(floor GREATER most_floors)
    message(SEND_ERROR "${folder} stands on floor ${floor}; there may be ${most_floors}")
  endif()
  list(REMOVE_DUPLICATES reach_of_${folder})
  set(floor_of_${folder} ${floor})
  set(allowed_${folder} ${allowed})
  list(APPEND known ${folder})
endforeach()

file(GLOB_RECURSE files RELATIVE ${LIB} ${LIB}/*.h ${LIB}/*.cc)
list(FILTER files EXCLUDE REGEX "^bindings/node/")  # Its build sees only the public headers.
if(NOT files)
  message(FATAL_ERROR "no sources in '${LIB}'")
endif()
foreach(file IN LISTS files)
  get_filename_component(folder ${file} DIRECTORY)
  if(NOT folder IN_LIST known)
    message(SEND_ERROR "${file}: the folder ${folder} is not in the list of this test")
    continue()
  endif()
  file(STRINGS ${LIB}/${file} lines REGEX "^#include \"")
  set(rank -1)
  if(file MATCHES "^lock/core/engine/([a-z_]+)\\.")
    list(FIND parts ${CMAKE_MATCH_1} rank)
  endif()
  foreach(line IN LISTS lines)
    if(line MATCHES "\"lock/core/engine/([a-z_]+)\\.h\"")
      set(part ${CMAKE_MATCH_1})
      list(FIND parts ${part} included_rank)
      if(included_rank GREATER rank AND (folder STREQUAL lock/core/engine OR NOT part STREQUAL engine))
        message(SEND_ERROR "${file} may not include the part ${part} of the engine")
      endif()
    endif()
    string(REGEX MATCH "\"(.+)/[^/]*\"" line "${line}")
    set(other ${CMAKE_MATCH_1})
    # Public headers may be included everywhere.
    if(other IN_LIST known AND NOT other STREQUAL folder AND NOT other IN_LIST allowed_${folder})
      message(SEND_ERROR "${file}: ${folder} may not include ${other}")
    endif()
  endforeach()
  if(NOT folder IN_LIST pure)
    continue()
  endif()
  foreach(expression IN LISTS forbidden)
    file(STRINGS ${LIB}/${file} lines REGEX "${expression}")
    foreach(line IN LISTS lines)
      message(SEND_ERROR "${file}: a part without I/O must not have: ${line}")
    endforeach()
  endforeach()
endforeach()

# Sets `result` to the folders of lib/ whose sources the object was compiled from.
function(folders_of_object result object)
  string(REGEX REPLACE "\\.o$" "" sources "${object}")
  if(sources MATCHES "/(Unity/[^/]*)$")
    file(STRINGS ${BUILD}/${CMAKE_MATCH_1} sources)
  endif()
  list(TRANSFORM sources REPLACE "^(.*/)?scripts\\.cc\"?$" "lib/scripts/scripts.cc")
  list(TRANSFORM sources REPLACE "^(.*/)?lib/(.*)/[^/]*$" "\\2")
  list(REMOVE_DUPLICATES sources)
  set(${result} ${sources} PARENT_SCOPE)
endfunction()

# Sets `result` to the object's symbols of these types. Inline functions and templates have others.
function(symbols_of_object result object types)
  execute_process(COMMAND ${NM} --portability ${object} OUTPUT_VARIABLE table COMMAND_ERROR_IS_FATAL ANY)
  string(REGEX MATCHALL "[A-Za-z0-9_]+ [${types}] " symbols "${table}")
  list(TRANSFORM symbols REPLACE " . $" "")
  set(${result} ${symbols} PARENT_SCOPE)
endfunction()

# A public header may be included everywhere, so only the symbols show that a folder calls a higher one through it.
# The folders of one unit count as one. With HOLDFAST_UNITS=OFF, each source is checked alone.
foreach(object IN LISTS OBJECTS)
  folders_of_object(folders ${object})
  symbols_of_object(symbols ${object} TDBR)
  if(NOT symbols)
    message(SEND_ERROR "${NM} finds no symbols in ${object}")
  endif()
  foreach(symbol IN LISTS symbols)
    set(homes_of_${symbol} ${folders})
  endforeach()
endforeach()
foreach(object IN LISTS OBJECTS)
  folders_of_object(folders ${object})
  set(reach "")
  foreach(folder IN LISTS folders)
    list(APPEND reach ${reach_of_${folder}})
  endforeach()
  list(JOIN reach "|" reach)
  symbols_of_object(symbols ${object} U)
  foreach(symbol IN LISTS symbols)
    if(DEFINED homes_of_${symbol} AND NOT ";${homes_of_${symbol}};" MATCHES ";(${reach});")
      message(SEND_ERROR "${object} may not use ${symbol}, which is defined in ${homes_of_${symbol}}")
    endif()
  endforeach()
endforeach()
