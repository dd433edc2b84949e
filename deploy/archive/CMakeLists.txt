# What the archive's program has in addition: see ../make-archive.sh. Every build
# with tests compiles these files, so that the gates check them.
add_library(kv_isolate OBJECT isolate.c)
target_link_libraries(kv_isolate PUBLIC PkgConfig::OPENSSL PkgConfig::SASL)
add_executable(launcher launcher.c)
if(KVMIRROR_ARCHIVE)
  target_link_options(launcher PRIVATE -static)
  target_link_libraries(kvmirror PRIVATE kv_isolate)
endif()
