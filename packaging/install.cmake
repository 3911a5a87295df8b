# `cmake --install BUILD --prefix PREFIX`: program, manual pages, completion, systemd unit, its user, and a
# configuration to begin with. The binary itself prints the pages and the completion, so they fit to it.
include(GNUInstallDirs)
set(GENERATED ${CMAKE_BINARY_DIR}/generated)

install(TARGETS panterad RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(CODE "
  function(generate file)
    execute_process(COMMAND \${ARGN} OUTPUT_FILE ${GENERATED}/\${file} COMMAND_ERROR_IS_FATAL ANY)
  endfunction()
  file(MAKE_DIRECTORY ${GENERATED})
  foreach(page pantera.1 panterad.8 pantera.yml.5)
    generate(\${page} $<TARGET_FILE:panterad> --manual \${page})
  endforeach()
  generate(pantera.bash $<TARGET_FILE_DIR:panterad>/pantera completion bash)
  generate(_pantera $<TARGET_FILE_DIR:panterad>/pantera completion zsh)
  generate(pantera.fish $<TARGET_FILE_DIR:panterad>/pantera completion fish)
  file(CREATE_LINK panterad ${GENERATED}/pantera SYMBOLIC)
  set(BINDIR \${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR})
  configure_file(${CMAKE_SOURCE_DIR}/packaging/pantera.service.in ${GENERATED}/pantera.service @ONLY)
")
install(FILES ${GENERATED}/pantera DESTINATION ${CMAKE_INSTALL_BINDIR})
install(FILES ${GENERATED}/pantera.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES ${GENERATED}/pantera.yml.5 DESTINATION ${CMAKE_INSTALL_MANDIR}/man5)
install(FILES ${GENERATED}/panterad.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
install(FILES ${GENERATED}/pantera.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions
  RENAME pantera)
install(FILES ${GENERATED}/_pantera DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions)
install(FILES ${GENERATED}/pantera.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
install(CODE "
  file(REMOVE_RECURSE ${GENERATED}/manual)
  execute_process(COMMAND ${CMAKE_COMMAND} -DINTO=${GENERATED}/manual
    -P ${CMAKE_CURRENT_LIST_DIR}/manual.cmake COMMAND_ERROR_IS_FATAL ANY)
")
install(DIRECTORY ${GENERATED}/manual/ DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(FILES ${GENERATED}/pantera.service DESTINATION lib/systemd/system)
install(FILES packaging/sysusers.conf DESTINATION lib/sysusers.d RENAME pantera.conf)

# The configuration is /etc/pantera/pantera.yml under every prefix, unless the user may not write there:
# then it is below the prefix. An existing one is the operator's.
install(CODE "
  set(file \$ENV{DESTDIR}/etc/pantera/pantera.yml)
  execute_process(COMMAND sh -c [[mkdir -p \"$0\" && test -w \"$0\"]] \$ENV{DESTDIR}/etc/pantera
    RESULT_VARIABLE refused ERROR_QUIET)
  if(refused)
    set(file \$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/etc/pantera/pantera.yml)
    message(STATUS \"/etc/pantera is not writable; start with: panterad -f \${file}\")
  endif()
  if(NOT EXISTS \${file})
    message(STATUS \"Installing: \${file}\")
    configure_file(${CMAKE_SOURCE_DIR}/packaging/pantera.yml \${file} COPYONLY)
  endif()
")
