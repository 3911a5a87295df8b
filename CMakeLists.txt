# One static library per folder, from the lowest layer up, as in README.md.
cmake_minimum_required(VERSION 4.4)
project(pantera VERSION 0.9.0 LANGUAGES C)

if((CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_LESS 16) OR
   (CMAKE_C_COMPILER_ID STREQUAL "Clang" AND CMAKE_C_COMPILER_VERSION VERSION_LESS 22))
  message(FATAL_ERROR "Pantera needs GCC 16 or Clang 22. Delete this build folder, and run scripts/build.")
endif()
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()

option(PANTERA_ASAN "AddressSanitizer and UndefinedBehaviorSanitizer" OFF)
option(PANTERA_TSAN "ThreadSanitizer" OFF)
option(PANTERA_FUZZ "libFuzzer targets (clang)" OFF)
option(PANTERA_TESTS "unit tests" ON)
option(PANTERA_LIBS3 "libs3 as a second S3 client; the program then falls under GPL-3" ON)
option(PANTERA_HOSTING "services and jobs on Kubernetes" ON)
option(PANTERA_WERROR "warnings are errors; switch it off for a newer compiler" ON)

add_compile_options(-Wall -Wextra $<$<BOOL:${PANTERA_WERROR}>:-Werror>
  -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wno-missing-field-initializers
  -Wpointer-arith -Wwrite-strings -Wformat=2 -Wno-unused-parameter -fno-strict-aliasing
  -fno-omit-frame-pointer -pipe)
if(CMAKE_C_COMPILER_ID STREQUAL "Clang")
  add_compile_options(-Wassign-enum)
endif()
add_compile_definitions(_GNU_SOURCE PANTERA_VERSION="${PROJECT_VERSION}")
if(PANTERA_ASAN)
  add_compile_options(-fsanitize=address,undefined -fno-sanitize-recover=undefined)
  add_link_options(-fsanitize=address,undefined)
  # Each unit test is a program of its own, and mold links one in a third of the time.
  find_program(MOLD ld.mold)
  if(MOLD)
    add_link_options(-fuse-ld=mold)
  endif()
endif()
if(PANTERA_TSAN)
  add_compile_options(-fsanitize=thread)
  add_link_options(-fsanitize=thread)
endif()
if(PANTERA_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=undefined)
  add_link_options(-fsanitize=address,undefined)
endif()
if(CMAKE_BUILD_TYPE STREQUAL "Release" OR CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo")
  add_compile_options(-D_FORTIFY_SOURCE=2 -fstack-protector-strong -fstack-clash-protection)
  # The same source gives the same binary in every folder.
  add_compile_options(-ffile-prefix-map=${CMAKE_SOURCE_DIR}/=)
  if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
    add_compile_options(-fcf-protection)
  endif()
endif()
add_link_options(-Wl,-z,relro,-z,now)

find_package(PkgConfig REQUIRED)
foreach(lib libuv openssl raft sqlite3 libjwt jansson libcurl yaml-0.1 libargon2 libarchive zlib libisal expat md4c md4c-html libsodium libseccomp ldap lber)
  string(MAKE_C_IDENTIFIER ${lib} id)
  pkg_check_modules(${id} REQUIRED IMPORTED_TARGET ${lib})
endforeach()
find_package(Threads REQUIRED)
find_library(UNISTRING unistring REQUIRED) # It has no file for pkg-config.
# cluster/guard/guard.c corrects two versions of libraft, and depends on their structures (docs/adr/0002).
if(NOT raft_VERSION VERSION_EQUAL 0.15.0 AND NOT raft_VERSION VERSION_EQUAL 0.22.1)
  message(FATAL_ERROR "libraft ${raft_VERSION} can lose acknowledged writes. Install 0.15.0 or 0.22.1.")
endif()

# llhttp: Debian 12 ships its C sources with node-llhttp, which are compiled here, as they are.
# Debian 13 has a library.
set(LLHTTP_DIR /usr/share/llhttp CACHE PATH "llhttp's C sources")
set(LLHTTP_INCLUDE /usr/share/include/llhttp CACHE PATH "llhttp.h")
if(EXISTS ${LLHTTP_DIR}/llhttp.c)
  add_library(llhttp STATIC ${LLHTTP_DIR}/api.c ${LLHTTP_DIR}/http.c ${LLHTTP_DIR}/llhttp.c)
  target_include_directories(llhttp SYSTEM PUBLIC ${LLHTTP_INCLUDE})
  target_compile_options(llhttp PRIVATE -w -O2)
  # Strict: no blanks before a colon, CRLF after every chunk. Loose parsing is how requests are smuggled.
  # From version 9 on, this is the default.
  target_compile_definitions(llhttp PUBLIC LLHTTP_STRICT_MODE=1)
else()
  pkg_check_modules(llhttp REQUIRED IMPORTED_TARGET libllhttp)
  add_library(llhttp ALIAS PkgConfig::llhttp)
endif()

# folder(NAME DIR links...): every .c below DIR except what EXCLUDEs says.
function(folder name dir)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${dir}/*.c)
  if(NOT sources)
    file(WRITE ${CMAKE_BINARY_DIR}/empty_${name}.c "typedef int empty_${name};\n")
    set(sources ${CMAKE_BINARY_DIR}/empty_${name}.c)
  endif()
  add_library(${name} STATIC ${sources})
  target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR}/include PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PUBLIC ${ARGN})
endfunction()

folder(base src/base PkgConfig::libuv PkgConfig::jansson PkgConfig::openssl PkgConfig::libsodium
  PkgConfig::libcurl ${UNISTRING} Threads::Threads PkgConfig::libisal)
folder(sandbox src/sandbox base PkgConfig::libseccomp)
folder(config src/config base PkgConfig::yaml_0_1)
folder(parse src/parse sandbox PkgConfig::expat PkgConfig::md4c PkgConfig::md4c_html)
folder(archive src/archive base PkgConfig::libarchive PkgConfig::zlib)
folder(image src/image base)
folder(http src/http base llhttp)
folder(client src/client base PkgConfig::libcurl)
if(PANTERA_LIBS3)
  include(cmake/libs3.cmake)
endif()
folder(kubernetes src/kubernetes client)
include(cmake/hosting.cmake)
folder(storage storage base parse client PkgConfig::sqlite3)
folder(cluster cluster storage http PkgConfig::raft)
folder(upstream src/upstream storage client PkgConfig::zlib)
folder(worker src/worker cluster)
folder(auth src/auth worker config cluster storage client http PkgConfig::libjwt PkgConfig::libargon2 PkgConfig::ldap PkgConfig::lber)
folder(reply src/reply cluster http)
folder(sign src/sign sandbox cluster storage)
folder(registry src/registry reply sign auth upstream cluster storage archive)
folder(packages src/packages registry archive PkgConfig::zlib)
folder(formats src/formats packages parse config image)
folder(jobs src/jobs formats registry)
folder(api api formats jobs kubernetes sign)
folder(cli src/cli api formats kubernetes client archive config parse)

# migrations/NNNN_*.sql and the like are embedded as byte strings.
file(GLOB MIGRATIONS CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/migrations/*.sql)
file(GLOB STAND_INS CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/migrations/stand_ins/*.sql)
add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/migrations.c
  COMMAND ${CMAKE_SOURCE_DIR}/cmake/embed-migrations.sh ${CMAKE_BINARY_DIR}/migrations.c ${MIGRATIONS}
  DEPENDS ${MIGRATIONS} ${STAND_INS} ${CMAKE_SOURCE_DIR}/cmake/embed-migrations.sh VERBATIM)
target_sources(storage PRIVATE ${CMAKE_BINARY_DIR}/migrations.c)
file(GLOB SCHEMAS CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/api/schemas/*.json)
add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/openapi_sources.c
  COMMAND ${CMAKE_SOURCE_DIR}/cmake/embed-json.sh ${CMAKE_BINARY_DIR}/openapi_sources.c ${SCHEMAS}
  DEPENDS ${SCHEMAS} ${CMAKE_SOURCE_DIR}/cmake/embed-json.sh VERBATIM)
target_sources(api PRIVATE ${CMAKE_BINARY_DIR}/openapi_sources.c)
include(cmake/manual.cmake)
# The web console needs no other tools than these: plain modules, which browsers load as they are (ADR 0011).
file(GLOB_RECURSE CONSOLE RELATIVE ${CMAKE_SOURCE_DIR}/console CONFIGURE_DEPENDS
  ${CMAKE_SOURCE_DIR}/console/*.html ${CMAKE_SOURCE_DIR}/console/*.js ${CMAKE_SOURCE_DIR}/console/*.css
  ${CMAKE_SOURCE_DIR}/console/*.svg ${CMAKE_SOURCE_DIR}/console/*.json)
list(TRANSFORM CONSOLE PREPEND ${CMAKE_SOURCE_DIR}/console/ OUTPUT_VARIABLE CONSOLE_PATHS)
add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/console_files.c
  COMMAND ${CMAKE_SOURCE_DIR}/cmake/embed-console.sh ${CMAKE_BINARY_DIR}/console_files.c ${MANUAL}
    ${CMAKE_SOURCE_DIR}/console ${CONSOLE}
  DEPENDS ${CONSOLE_PATHS} ${MANUAL} ${CMAKE_SOURCE_DIR}/cmake/embed-console.sh VERBATIM)
target_sources(api PRIVATE ${CMAKE_BINARY_DIR}/console_files.c)
# embed_text(LIBRARY NAME PATTERN): the files, joined, as the C string NAME.
function(embed_text library name pattern)
  file(GLOB files CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${pattern})
  add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/${name}.c
    COMMAND ${CMAKE_SOURCE_DIR}/cmake/embed-text.sh ${CMAKE_BINARY_DIR}/${name}.c ${name} ${files}
    DEPENDS ${files} ${CMAKE_SOURCE_DIR}/cmake/embed-text.sh VERBATIM)
  target_sources(${library} PRIVATE ${CMAKE_BINARY_DIR}/${name}.c)
endfunction()
embed_text(auth common_passwords src/auth/passwords/common_passwords.txt)
embed_text(formats setup_table src/formats/*/setup.toml)
embed_text(cli cli_help src/cli/usage/help.txt)

file(GLOB MAIN_SOURCES CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/*.c)
if(MAIN_SOURCES)
  add_executable(panterad ${MAIN_SOURCES})
  target_include_directories(panterad PRIVATE ${CMAKE_SOURCE_DIR})
  # `panterad --version` names the commit, so a new commit links panterad again.
  set(PANTERA_COMMIT "" CACHE STRING "the commit, for sources without .git")
  execute_process(COMMAND git rev-parse --path-format=absolute --git-path logs/HEAD
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} OUTPUT_VARIABLE GIT_LOG OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  if(NOT EXISTS "${GIT_LOG}")
    set(GIT_LOG "")
  endif()
  add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/commit.c
    COMMAND ${CMAKE_SOURCE_DIR}/cmake/commit.sh ${CMAKE_BINARY_DIR}/commit.c ${CMAKE_SOURCE_DIR} ${PANTERA_COMMIT}
    DEPENDS ${CMAKE_SOURCE_DIR}/cmake/commit.sh ${GIT_LOG} VERBATIM)
  target_sources(panterad PRIVATE ${CMAKE_BINARY_DIR}/commit.c)
  target_link_libraries(panterad PRIVATE cli config api jobs formats packages registry sign reply upstream auth cluster storage client http archive base)
  add_custom_command(TARGET panterad POST_BUILD
    COMMAND ${CMAKE_COMMAND} -E create_symlink panterad $<TARGET_FILE_DIR:panterad>/pantera)
endif()

include(packaging/install.cmake)

add_subdirectory(tests/simulation)
add_subdirectory(tests/compat/next_release)
if(PANTERA_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
