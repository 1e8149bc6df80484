# `scripts/bench --against` copies this directory into the earlier tree, so it may use only the library's public API.
add_library(holdfast_bench_data_worker OBJECT worker.cc)
target_include_directories(holdfast_bench_data_worker PUBLIC ..)
target_link_libraries(holdfast_bench_data_worker PUBLIC holdfast_flags absl::status Threads::Threads)

add_executable(holdfast_bench_data holdfast_load.cc)
target_link_libraries(holdfast_bench_data PRIVATE holdfast_bench_data_worker holdfast)

add_executable(holdfast_bench_hiredis hiredis_load.cc)
target_link_libraries(holdfast_bench_hiredis PRIVATE holdfast_bench_data_worker holdfast_hiredis ${HIREDIS_LIBRARY})
