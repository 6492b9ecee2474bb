# Libraries and binary of shardctl.
ballast_library(shardctl_core
  SOURCES
    core/cluster_rules.cc core/command.cc core/config_machine.cc core/config_table.cc
    core/pool_table.cc core/protections.cc core/rotation_rules.cc
  DEPS common_types common_routing common_raft_interface)

# What drives the core, without gRPC.
ballast_library(shardctl_control SOURCES control/watch_calls.cc DEPS shardctl_core common_env)

if(BALLAST_GRPC)
  ballast_library(shardctl_server
    SOURCES
      authority_keys.cc cluster_service.cc options.cc port_probe.cc server.cc shardctl_service.cc
    DEPS shardctl_control common_rpc common_raft common_raft_backup_service common_raft_grpc common_routing
         common_cli common_metrics_log)
  ballast_binary(shardctl SOURCES founding.cc main.cc DEPS server_main grpc_lookups shardctl_server)
endif()
