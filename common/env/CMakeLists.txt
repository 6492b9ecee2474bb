ballast_library(common_env
  SOURCES clock.cc clock_sync.cc device_id.cc disk_reserve.cc executor.cc file_system.cc local_socket.cc posix_file_system.cc
          peer_user.cc private_files.cc socket_stream.cc system_authorities.cc tcp_socket.cc usable_memory.cc
          congestion.cc directory_replacement.cc job_health.cc memory_budget.cc process_memory.cc periodic_job.cc
  ALONE steady_waits.cc
  DEPS common_base Threads::Threads)

include(CheckCXXSymbolExists)
check_cxx_symbol_exists(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT condition_variable BALLAST_HAS_STEADY_WAITS)
if(NOT BALLAST_HAS_STEADY_WAITS)
  target_link_options(common_env INTERFACE LINKER:--wrap=pthread_cond_timedwait
                                           LINKER:--undefined=__wrap_pthread_cond_timedwait)
  target_link_libraries(common_env INTERFACE ${CMAKE_DL_LIBS})
endif()
