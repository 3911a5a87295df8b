# The simulation needs no test library, so it shares the objects of the release build: ninja simulate.
# The simulation's own files come first, so their functions take the place of those in the libraries.
file(GLOB SIMULATION CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
add_executable(simulate EXCLUDE_FROM_ALL ${SIMULATION})
set_target_properties(simulate PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
target_include_directories(simulate PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(simulate PRIVATE cluster storage base)
foreach(name clock_gettime getrandom execv fdatasync meta_checkpointer_start meta_checkpointer_stop guard_install
    forward_answer meta_schema_known op_setting_put wal_begin raft_set_snapshot_threshold
    raft_set_snapshot_trailing meta_copy_open meta_copy_close)
  target_link_options(simulate PRIVATE -Wl,--wrap=${name})
endforeach()
