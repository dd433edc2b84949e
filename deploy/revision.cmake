# kv_find_revision(OUT): the commit that is being built, or "" if there is none.
function(kv_find_revision out)
  set(archived "$Format:%H$") # `git archive` fills this in: see .gitattributes
  set(revision "")
  if(NOT KVMIRROR_REVISION STREQUAL "")
    set(revision "${KVMIRROR_REVISION}")
  elseif(archived MATCHES "^[0-9a-f]+$")
    set(revision ${archived})
  elseif(EXISTS ${PROJECT_SOURCE_DIR}/.git) # not a repository that merely contains this tree
    kv_rev_parse(revision --verify HEAD)
    kv_rev_parse(git_dir --absolute-git-dir)
    # A checkout or a commit changes one of these files, so the next build asks again.
    foreach(name HEAD logs/HEAD reftable/tables.list)
      if(git_dir AND EXISTS ${git_dir}/${name})
        set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${git_dir}/${name})
      endif()
    endforeach()
    if(revision STREQUAL "")
      message(WARNING "git did not report a commit. To record one, set KVMIRROR_REVISION.")
    endif()
  endif()
  set(${out} "${revision}" PARENT_SCOPE)
endfunction()

function(kv_rev_parse out)
  execute_process(COMMAND git rev-parse ${ARGN} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
    OUTPUT_VARIABLE answer OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  set(${out} "${answer}" PARENT_SCOPE)
endfunction()
