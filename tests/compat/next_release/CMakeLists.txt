# panterad_next: today's program with one more migration. The linker prefers this table of migrations to that of
# the library `storage`.
list(GET MIGRATIONS -1 last)
get_filename_component(last ${last} NAME)
string(REGEX MATCH "[1-9][0-9]*" last ${last})
math(EXPR next "${last} + 1")
set(migration ${CMAKE_CURRENT_BINARY_DIR}/${next}_count_visits.sql)
configure_file(count_visits.sql ${migration} COPYONLY)
add_custom_command(OUTPUT migrations.c
  COMMAND ${CMAKE_SOURCE_DIR}/cmake/embed-migrations.sh migrations.c ${MIGRATIONS} ${migration}
  DEPENDS ${MIGRATIONS} ${migration} ${CMAKE_SOURCE_DIR}/cmake/embed-migrations.sh VERBATIM)
add_executable(panterad_next EXCLUDE_FROM_ALL $<TARGET_OBJECTS:panterad> ${CMAKE_CURRENT_BINARY_DIR}/migrations.c)
get_target_property(libraries panterad LINK_LIBRARIES)
target_link_libraries(panterad_next PRIVATE ${libraries})
set_target_properties(panterad_next PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
