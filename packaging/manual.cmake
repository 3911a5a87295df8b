# SPDX-License-Identifier: Apache-2.0
# cmake -DINTO=FOLDER -P packaging/manual.cmake: copies the manual, which is README.md and every file that its
# links lead to. So no link is dead, and no stray file of the checkout gets in.
cmake_minimum_required(VERSION 4.4)
cmake_path(GET CMAKE_CURRENT_LIST_DIR PARENT_PATH root)

# The files that a page links to, as paths below the root.
function(linked_files page result)
  file(READ "${root}/${page}" text)
  string(REPLACE "](" "link:" text "${text}") # brackets would join the items of a list
  string(REGEX MATCHALL "link:[A-Za-z0-9_./-]+" links "${text}")
  cmake_path(GET page PARENT_PATH folder)
  set(found)
  foreach(link IN LISTS links)
    string(REPLACE "link:" "" link "${link}")
    cmake_path(APPEND folder "${link}" OUTPUT_VARIABLE path)
    cmake_path(NORMAL_PATH path)
    if(EXISTS "${root}/${path}" AND NOT IS_DIRECTORY "${root}/${path}")
      list(APPEND found "${path}")
    endif()
  endforeach()
  set(${result} ${found} PARENT_SCOPE)
endfunction()

file(GLOB decisions RELATIVE "${root}" "${root}/docs/adr/[0-9]*.md") # pages also name them by their numbers
set(waiting README.md LICENSE NOTICE ${decisions})
set(copied)
while(waiting)
  list(POP_FRONT waiting path)
  if(path IN_LIST copied)
    continue()
  endif()
  list(APPEND copied "${path}")
  configure_file("${root}/${path}" "${INTO}/${path}" COPYONLY NO_SOURCE_PERMISSIONS)
  if(path MATCHES "\\.md$")
    linked_files("${path}" more)
    list(APPEND waiting ${more})
  endif()
endwhile()
