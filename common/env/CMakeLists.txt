ballast_library(common_env
  SOURCES
    clock.cc executor.cc memory_budget.cc periodic_job.cc steady_condition.cc
    files/device_id.cc files/disk_reserve.cc files/file_system.cc files/private_files.cc
    files/system_authorities.cc
    sockets/local_socket.cc sockets/tcp_socket.cc
  DEPS common_base Threads::Threads)
