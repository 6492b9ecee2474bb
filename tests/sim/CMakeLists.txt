# Tests of this folder.
ballast_test(raft_sim_test LABEL sim
  SOURCES raft/membership_sim_test.cc raft/raft_cluster.cc raft/raft_faults.cc raft/raft_membership.cc raft/raft_sim_test.cc raft/upgrade_sim_test.cc
          raft/raft_delay_sim_test.cc
  DEPS common_raft_driver raft_shim_for_tests test_support)
ballast_library(sim_groups SOURCES committed_logs.cc group_log.cc sim_controllers.cc
  DEPS master_leader shardctl_core test_support)
ballast_test(chunk_sim_test LABEL sim
  SOURCES
    chunks/chunk_checkers.cc chunks/chunk_cluster.cc chunks/chunk_cluster_masters.cc chunks/chunk_faults.cc chunks/chunk_network.cc
    chunks/chunk_sim_test.cc chunks/chunk_workload.cc chunks/chunk_world.cc chunks/chunk_zone_checker.cc chunks/order_checker.cc raft_group.cc
    chunks/chunk_container_checker.cc chunks/container_view.cc chunks/sim_chunk_server.cc chunks/sim_chunk_sources.cc sim_process.cc
    chunks/chunk_liveness_checker.cc chunks/chunk_stripe_checker.cc chunks/chunk_stripe_faults.cc chunks/chunk_stripe_workload.cc
    chunks/chunk_bundle_checker.cc chunks/chunk_class_faults.cc chunks/reference_code.cc chunks/stripe_sim_test.cc
  ALONE chunks/claim_sim_test.cc chunks/sim_master.cc
  DEPS client_logic sim_groups chunkserver_control common_raft_driver raft_shim_for_tests common_retry
       test_support)
ballast_test(shard_sim_test LABEL sim SOURCES shard_cluster.cc shard_sim_test.cc DEPS sim_groups)
ballast_test(group_sim_test LABEL sim SOURCES group_sim_test.cc group_world.cc DEPS ballastd_logic shardctl_core test_support)
ballast_test(sim_twins_test LABEL unit
  SOURCES sim_process.cc sim_twins_test.cc
  DEPS sim_groups)
if(BALLAST_GRPC)
  ballast_test(history_sim_test LABEL sim TIMEOUT 3600
    SOURCES
      history/fork_sim_test.cc history/history_checks.cc history/history_copy.cc history/history_groups.cc
      history/history_sim_test.cc history/history_world.cc
    DEPS master_metadata replication_logic test_support)
endif()
