# Libraries and binary of shardctl.
ballast_library(shardctl_core
  SOURCES core/assignment.cc core/cluster_rules.cc core/command.cc core/config_machine.cc core/config_table.cc core/pool_rings.cc
          core/group_layout.cc core/log_schema.cc core/pool_table.cc core/protections.cc core/rotation_rules.cc core/settings.cc
  DEPS common_types common_routing common_raft_interface)

# What drives the core, without gRPC.
ballast_library(shardctl_control
  SOURCES control/watch_calls.cc
  DEPS shardctl_core common_env)

if(BALLAST_GRPC)
  ballast_library(shardctl_service
    SOURCES authority_keys.cc first_sealing_key.cc cluster_service.cc port_probe.cc pool_service.cc shardctl_service.cc
    DEPS shardctl_control common_rpc)
  ballast_library(shardctl_server
    SOURCES options.cc server.cc
    DEPS shardctl_service common_raft common_raft_backup_service common_raft_grpc common_routing common_cli
         common_metrics_log)
  ballast_binary(shardctl SOURCES founding.cc main.cc DEPS server_main grpc_lookups shardctl_server)
endif()
