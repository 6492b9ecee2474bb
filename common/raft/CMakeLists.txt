# For services' cores: state_machine.h, replicated_log.h, transport.h and the feature level's rules.
ballast_library(common_raft_interface SOURCES level_rules.cc membership.cc DEPS common_types common_env)

# Who a member of a group is, for services' format and run.
ballast_library(common_raft_folder SOURCES storage/member_folder.cc DEPS common_types common_env)

# The only code that includes the consensus library's header; built once for each build of it.
set(shim_sources log/craft_shim.c log/craft_shim_messages.c)
ballast_library(common_raft_shim SOURCES ${shim_sources} DEPS craft)
if(BALLAST_TESTS AND TARGET craft_assert)
  ballast_library(common_raft_shim_assert SOURCES ${shim_sources} DEPS craft_assert)
  target_compile_definitions(common_raft_shim_assert INTERFACE BALLAST_RAFT_ASSERTS=1)
endif()

# Everything but the core, which programs and tests choose: common_raft has the one without assertions.
ballast_library(common_raft_driver
  SOURCES
    membership_rules.cc
    log/election_pace.cc log/raft_log.cc log/raft_log_entry.cc log/raft_log_members.cc log/raft_log_open.cc
    log/raft_log_snapshot.cc log/raft_log_step.cc log/raft_message.cc
    storage/snapshot_store.cc storage/stored_log.cc storage/voter_entry.cc
    storage/wal.cc
  ALONE
    storage/wal_format.cc
  DEPS common_raft_interface common_store)
add_library(common_raft INTERFACE)
target_link_libraries(common_raft INTERFACE common_raft_driver common_raft_shim)

# Exporting the state of a log, and making a log from such an export.
ballast_library(common_raft_backup SOURCES rpc/log_backup.cc DEPS common_raft common_raft_folder)

if(BALLAST_GRPC)
  ballast_library(common_raft_backup_service SOURCES rpc/backup_service.cc DEPS common_raft_backup common_rpc ballast_grpc)
  ballast_library(common_raft_grpc
    SOURCES
      stored_members.cc
      log/member_log.cc
      rpc/grpc_raft_transport.cc rpc/membership_service.cc
    DEPS common_raft_driver common_raft_folder common_routing common_rpc ballast_grpc)
endif()
