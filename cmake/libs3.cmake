# SPDX-License-Identifier: Apache-2.0
# Links Debian's libs3 into the library `client`. libs3 is GPL-3, so a program with it falls under that
# licence (docs/adr/0001). Two calls in its archive are renamed to functions of src/client/libs3_call.c.
find_file(LIBS3_ARCHIVE libs3.a PATH_SUFFIXES lib lib/${CMAKE_LIBRARY_ARCHITECTURE})
find_library(LIBS3_XML NAMES xml2 libxml2.so.2)
if(NOT LIBS3_ARCHIVE OR NOT LIBS3_XML)
  message(FATAL_ERROR "libs3 is missing. Install libs3-dev, or build without it: -DPANTERA_LIBS3=OFF")
endif()

set(LIBS3_RENAMED ${CMAKE_BINARY_DIR}/libs3-renamed.a)
add_custom_command(OUTPUT ${LIBS3_RENAMED}
  COMMAND ${CMAKE_OBJCOPY} --redefine-sym curl_easy_setopt=libs3_curl_setopt
          --redefine-sym curl_easy_perform=libs3_curl_perform ${LIBS3_ARCHIVE} ${LIBS3_RENAMED}
  DEPENDS ${LIBS3_ARCHIVE} VERBATIM)
add_custom_target(libs3_renamed DEPENDS ${LIBS3_RENAMED})
add_dependencies(client libs3_renamed)
target_compile_definitions(client PRIVATE PANTERA_LIBS3)
target_link_libraries(client PUBLIC ${LIBS3_RENAMED} ${LIBS3_XML} PkgConfig::libcurl)
