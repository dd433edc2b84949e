# The order in which the tests run, so that the CPUs are busy to the end.

# Long tests begin first: else the processors wait for one of them at the end.
# (From its second run on, ctest goes by what it has measured.) A pattern for
# names, and about how many seconds.
set(LONG_TESTS
  "^gates/tidy$ 1000"
  "^(page|deploy)/ 900" # deploy: one after the other
  "^integration/test_(zk_network|zk_watching|zk_backend|fanout|patroni|rest|edits|rights|losses|layouts)$ 200"
  "^integration/test_(library|two_way|ensemble|ha_faults|moved_name|cutover_group) 200"
  "^pairs/(carry|.*/(outage|crash|restore|no_doubt))$ 150"
  "^unit/test_state_(crash|damage)$|^simulation/(walk-[12]|seeds-.*)$ 150"
  "^gates/scripts$|^simulation/(ha|gather|pair|stories-ha_(team|pause))$ 150"
  "^unit/test_(route_scripts|journal_lead)$ 60"
  "^conformance/.*/(server|data)$|^tsan/test_zk|^pairs/.*/line$|^released/(middle/)?test_ 60"
  "^integration/test_(acls|acl_outcomes|numbers|lease_outcomes|lease_storms|remedies|route_names|migration|readme)$|^unit/test_sqlite_history$ 60"
  "^integration/test_etcd_(past|snapshot)$ 60"
  "^(integration|pairs)/ 20") # the run ends with short tests that never wait

# These tests hardly use a CPU: they wait for leases and timeouts. Together they
# would fill all of ctest's places and leave the CPUs idle. So they run one after
# another in as many queues as there are CPUs, beside the other tests. A pattern
# for names, and about how many seconds.
set(WAITING_TESTS
  "^conformance/etcd_proxy/server$ 120"
  "^integration/test_(zk_refused|lease_zk|lease_consul|etcd_rights)$ 110"
  "^conformance/(consul|etcd|zk).*/lease$ 60"
  "^integration/test_(consul_watching|etcd_backend|cut_etcd)$ 70"
  "^integration/test_(lease_etcd|etcd_watching|lag|single_pass|consul_proxies)$ 45"
  "^integration/test_(consul_hiding|consul_lease|consul_regained|consul_recreated|consul_partition|consul_relayed|consul_small|cli_lock_consul|zk_gone|names)$ 30"
  "^integration/test_cutover_connections$ 40"
  "^conformance/(consul/lock|(consul|etcd).*/server)$ 30")
include(ProcessorCount)
ProcessorCount(cpus) # 0 if unknown, which gives two queues
foreach(queue RANGE 1 ${cpus})
  set_property(GLOBAL APPEND PROPERTY QUEUES_basic "0:${queue}") # SECONDS:NUMBER
  set_property(GLOBAL APPEND PROPERTY QUEUES_extended "0:${queue}")
endforeach()

# join_shortest_queue(NAME SECONDS)
function(join_shortest_queue name seconds)
  set_of(set ${name})
  get_property(queues GLOBAL PROPERTY QUEUES_${set})
  list(SORT queues COMPARE NATURAL)
  list(POP_FRONT queues shortest)
  string(REGEX MATCH "(.*):(.*)" shortest ${shortest})
  math(EXPR total "${CMAKE_MATCH_1} + ${seconds}")
  set_property(GLOBAL PROPERTY QUEUES_${set} ${queues} "${total}:${CMAKE_MATCH_2}")
  # With this cost it starts as soon as its queue is free.
  set_tests_properties(${name} PROPERTIES COST 800
    RESOURCE_LOCK waiting-${CMAKE_MATCH_2})
endfunction()

# seconds_of(OUT NAME ROW...): the seconds of the first row that matches, or 0.
function(seconds_of out name)
  set(${out} 0 PARENT_SCOPE)
  foreach(row ${ARGN})
    string(REPLACE " " ";" row ${row})
    list(POP_BACK row seconds)
    if(name MATCHES "${row}")
      set(${out} ${seconds} PARENT_SCOPE)
      return()
    endif()
  endforeach()
endfunction()

# schedule_test(NAME)
function(schedule_test name)
  seconds_of(waits ${name} ${WAITING_TESTS})
  seconds_of(lasts ${name} ${LONG_TESTS})
  if(waits)
    join_shortest_queue(${name} ${waits})
  elseif(lasts)
    set_tests_properties(${name} PROPERTIES COST ${lasts})
  endif()
endfunction()
