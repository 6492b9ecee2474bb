ballast_library(common_env
  SOURCES clock.cc clock_sync.cc device_id.cc disk_reserve.cc executor.cc file_system.cc local_socket.cc posix_file_system.cc
          peer_user.cc private_files.cc socket_stream.cc system_authorities.cc tcp_socket.cc usable_memory.cc
          congestion.cc directory_replacement.cc job_health.cc memory_budget.cc process_memory.cc periodic_job.cc
          steady_condition.cc
  DEPS common_base Threads::Threads)
