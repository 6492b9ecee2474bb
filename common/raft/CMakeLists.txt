# For services' cores: state_machine.h, replicated_log.h, transport.h and the feature level's rules.
ballast_library(common_raft_interface SOURCES level_rules.cc membership.cc DEPS common_types common_env)

# Who a member of a group is, for services' format and run.
ballast_library(common_raft_folder SOURCES member_folder.cc DEPS common_types common_env)

# The only code that includes the consensus library's header; built once for each build of it.
set(shim_sources craft_shim.c craft_shim_messages.c)
ballast_library(common_raft_shim SOURCES ${shim_sources} DEPS craft)
if(BALLAST_TESTS AND TARGET craft_assert)
  ballast_library(common_raft_shim_assert SOURCES ${shim_sources} DEPS craft_assert)
  target_compile_definitions(common_raft_shim_assert INTERFACE BALLAST_RAFT_ASSERTS=1)
endif()

# Everything but the core, which programs and tests choose: common_raft has the one without assertions.
ballast_library(common_raft_driver
  SOURCES raft_log.cc raft_log_entry.cc raft_log_install.cc raft_log_open.cc raft_log_room.cc
          raft_log_snapshot.cc raft_log_step.cc raft_message.cc snapshot_store.cc voter_entry.cc
          wal.cc wal_replay.cc format_marker.cc raft_log_level.cc suspect_log.cc election_pace.cc
          membership_rules.cc raft_log_admission.cc raft_log_members.cc raft_log_recovery.cc stored_log.cc
  ALONE wal_format.cc
  DEPS common_raft_interface common_store)
add_library(common_raft INTERFACE)
target_link_libraries(common_raft INTERFACE common_raft_driver common_raft_shim)

# Exporting the state of a log, and making a log from such an export.
ballast_library(common_raft_backup SOURCES log_import.cc state_export.cc DEPS common_raft common_raft_folder)

if(BALLAST_GRPC)
  ballast_library(common_raft_backup_service SOURCES backup_service.cc DEPS common_raft_backup common_rpc ballast_grpc)
  ballast_library(common_raft_grpc SOURCES grpc_raft_transport.cc member_growth.cc member_log.cc
    membership_service.cc snapshot_replacement.cc stored_members.cc
    DEPS common_raft_driver common_raft_folder common_routing common_rpc ballast_grpc)
endif()
