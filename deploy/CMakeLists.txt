# What is installed beside the program: man pages, completion, unit files, samples;
# and Debian packages of all of it (cpack -G DEB).
set(GEN ${PROJECT_BINARY_DIR}/generated/deploy)
file(MAKE_DIRECTORY ${GEN})

# The text that packages install as their licence. The glob lets an existing build
# notice when the file LICENSE is added.
set(KVMIRROR_LICENSE "" CACHE STRING "The licence's text, or the path of its file (default: LICENSE)")
file(GLOB LICENSE_FILE CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/LICENSE)
if(KVMIRROR_LICENSE AND EXISTS ${KVMIRROR_LICENSE})
  file(READ ${KVMIRROR_LICENSE} LICENSE_TEXT)
elseif(KVMIRROR_LICENSE)
  set(LICENSE_TEXT "${KVMIRROR_LICENSE}\n")
elseif(LICENSE_FILE)
  file(READ ${LICENSE_FILE} LICENSE_TEXT)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${LICENSE_FILE})
else()
  set(LICENSE_TEXT "No licence has been granted for kvmirror.\n")
endif()
file(CONFIGURE OUTPUT ${GEN}/copyright CONTENT "@LICENSE_TEXT@" @ONLY)

# Unit files: one for a single service, one with a name for each of several. They
# name the program's path, and where that is, is known when it is installed.
function(unit name folder state_home conf)
  install(CODE "
    set(PREFIX \"\${CMAKE_INSTALL_PREFIX}\")
    cmake_path(ABSOLUTE_PATH PREFIX NORMALIZE)
    set(PROGRAM \"${CMAKE_INSTALL_BINDIR}/kvmirror\")
    cmake_path(ABSOLUTE_PATH PROGRAM BASE_DIRECTORY \"\${PREFIX}\" NORMALIZE)
    set(FOLDER \"${folder}\")
    set(STATE_HOME \"${state_home}\")
    set(CONF \"${conf}\")
    configure_file(\"${CMAKE_CURRENT_SOURCE_DIR}/systemd/kvmirror.service.in\"
      \"${GEN}/${name}\" @ONLY)" COMPONENT kvmirror)
  install(FILES ${GEN}/${name} DESTINATION lib/systemd/system COMPONENT kvmirror)
endfunction()
unit(kvmirror.service kvmirror %S /etc/kvmirror/kvmirror.yaml)
unit(kvmirror@.service kvmirror-%i %S/kvmirror-%i /etc/kvmirror/%i.yaml)

# Man pages from the manual, completion from the program's own tables.
set(PAGES ${GEN}/kvmirror.1.gz ${GEN}/kvmirror.yaml.5.gz)
set(MAN_SOURCES docs/reference/commands.md docs/reference/cutover.md docs/reference/http-api.md
  docs/reference/settings.md docs/reference/security.md man/kvmirror.md man/kvmirror.yaml.md)
add_custom_command(OUTPUT ${PAGES}
  COMMAND sh ${CMAKE_CURRENT_SOURCE_DIR}/man/make-man.sh ${PROJECT_SOURCE_DIR} ${GEN}
    ${PROJECT_VERSION}
  COMMAND gzip -9nf ${GEN}/kvmirror.1 ${GEN}/kvmirror.yaml.5
  DEPENDS man/make-man.sh man/page.awk ${MAN_SOURCES})
set(SCRIPTS)
foreach(shell bash zsh fish)
  add_custom_command(OUTPUT ${GEN}/complete.${shell}
    COMMAND kvmirror completion ${shell} > ${GEN}/complete.${shell} DEPENDS kvmirror)
  list(APPEND SCRIPTS ${GEN}/complete.${shell})
endforeach()
add_custom_target(deploy_files ALL DEPENDS ${PAGES} ${SCRIPTS})

install(FILES ${GEN}/kvmirror.1.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT kvmirror)
install(FILES ${GEN}/kvmirror.yaml.5.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man5 COMPONENT kvmirror)
install(FILES ${GEN}/complete.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions
  RENAME kvmirror COMPONENT kvmirror)
install(FILES ${GEN}/complete.zsh DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions
  RENAME _kvmirror COMPONENT kvmirror)
install(FILES ${GEN}/complete.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d
  RENAME kvmirror.fish COMPONENT kvmirror)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/conf/samples/
  DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/kvmirror/examples COMPONENT kvmirror)
# The manual, with the pages and samples that it links to. They keep their paths, so
# that those links work. docs/README.md has the table of contents.
function(install_manual)
  set(root ${PROJECT_SOURCE_DIR})
  file(GLOB top RELATIVE ${root} ${root}/README.md ${root}/.github/CONTRIBUTING.md)
  file(GLOB_RECURSE pages CONFIGURE_DEPENDS RELATIVE ${root}
    docs/*.png docs/*.json helm/values.yaml prometheus/rules.yml grafana/*.json
    *.md ${root}/conf/samples/*.yaml
    ${root}/agent/*.md ${root}/conf/*.md ${root}/state/*.md ${root}/store/*.md ${root}/tests/*.md)
  foreach(page ${top} ${pages})
    cmake_path(GET page PARENT_PATH folder)
    install(FILES ${root}/${page} DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/kvmirror/${folder}
      COMPONENT kvmirror)
  endforeach()
endfunction()
install_manual()
# What Debian wants to see of each package. Its date is that of SOURCE_DATE_EPOCH,
# where that is set.
set(KVMIRROR_CONTACT "kvmirror <kvmirror@localhost.localdomain>" CACHE STRING "Who answers for packages")
string(TIMESTAMP NOW "%a, %d %b %Y %H:%M:%S +0000" UTC)
file(WRITE ${GEN}/changelog "kvmirror (${PROJECT_VERSION}) stable; urgency=medium

  * Version ${PROJECT_VERSION}.

 -- ${KVMIRROR_CONTACT}  ${NOW}
")
execute_process(COMMAND gzip -9nf ${GEN}/changelog)
foreach(part "kvmirror kvmirror" "lib libkvstore${KVSTORE_ABI}" "dev libkvstore-dev")
  separate_arguments(part)
  list(GET part 0 component)
  list(GET part 1 package)
  install(FILES ${GEN}/copyright ${GEN}/changelog.gz DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/${package}
    COMPONENT ${component})
endforeach()

# The source as a tarball: of one commit it has the same bytes wherever it is made.
set(DIST kvmirror-${PROJECT_VERSION})
add_custom_target(dist WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} VERBATIM
  COMMAND git -c tar.umask=0022 archive --format=tar --prefix=${DIST}/
    -o ${PROJECT_BINARY_DIR}/${DIST}.tar HEAD
  COMMAND gzip -9nf ${PROJECT_BINARY_DIR}/${DIST}.tar)

if(KVMIRROR_ARCHIVE OR KVMIRROR_TESTS)
  add_subdirectory(archive)
endif()

# ---- Debian packages ----------------------------------------------------------
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME kvmirror)
set(CPACK_PACKAGE_VERSION ${PROJECT_VERSION})
set(CPACK_VERBATIM_VARIABLES ON) # the contact's name may contain quotes
set(CPACK_PACKAGE_CONTACT ${KVMIRROR_CONTACT})
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_ALL kvmirror lib dev)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS_POLICY ">=")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_KVMIRROR_PACKAGE_NAME kvmirror)
set(CPACK_DEBIAN_KVMIRROR_PACKAGE_SECTION admin)
set(CPACK_DEBIAN_KVMIRROR_DESCRIPTION "keeps copies of key-value stores up to date
kvmirror copies keys from one key-value store to another and keeps the copy
up to date. It works between etcd, ZooKeeper, Consul, SQLite files and
folders, in any direction.")
# What ZooKeeper's SASL needs: libsasl2 loads its mechanisms when they are used.
set(CPACK_DEBIAN_KVMIRROR_PACKAGE_RECOMMENDS "libsasl2-modules, libsasl2-modules-gssapi-mit")
set(CPACK_DEBIAN_LIB_PACKAGE_RECOMMENDS ${CPACK_DEBIAN_KVMIRROR_PACKAGE_RECOMMENDS})
set(CPACK_DEBIAN_KVMIRROR_PACKAGE_CONTROL_EXTRA
  "${CMAKE_CURRENT_SOURCE_DIR}/debian/postinst;${CMAKE_CURRENT_SOURCE_DIR}/debian/prerm;${CMAKE_CURRENT_SOURCE_DIR}/debian/postrm")
set(CPACK_DEBIAN_LIB_PACKAGE_NAME libkvstore${KVSTORE_ABI})
set(CPACK_DEBIAN_LIB_PACKAGE_SECTION libs)
set(CPACK_DEBIAN_LIB_DESCRIPTION "one interface to several key-value stores
libkvstore reads, writes and watches keys in etcd, ZooKeeper, Consul and
SQLite files with the same calls.")
set(CPACK_DEBIAN_DEV_PACKAGE_NAME libkvstore-dev)
set(CPACK_DEBIAN_DEV_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_DEV_PACKAGE_DEPENDS
  "libkvstore${KVSTORE_ABI} (= ${PROJECT_VERSION}), libuv1-dev")
set(CPACK_DEBIAN_DEV_DESCRIPTION "one interface to several key-value stores, for developers
Headers of libkvstore, with its pkg-config and CMake packages.")
include(CPack)
