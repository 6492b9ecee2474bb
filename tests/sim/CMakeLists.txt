# Tests of this folder.
ballast_test(raft_sim_test LABEL sim
  SOURCES membership_sim_test.cc raft_cluster.cc raft_faults.cc raft_membership.cc raft_sim_test.cc upgrade_sim_test.cc
          raft_delay_sim_test.cc
  DEPS common_raft_driver raft_shim_for_tests test_support)
ballast_library(sim_groups SOURCES committed_logs.cc group_log.cc sim_controllers.cc
  DEPS master_leader shardctl_core test_support)
ballast_test(chunk_sim_test LABEL sim
  SOURCES
    chunk_checkers.cc chunk_cluster.cc chunk_cluster_masters.cc chunk_faults.cc chunk_network.cc
    chunk_sim_test.cc chunk_workload.cc chunk_world.cc chunk_zone_checker.cc order_checker.cc raft_group.cc
    chunk_container_checker.cc container_view.cc sim_chunk_server.cc sim_chunk_sources.cc sim_process.cc
    chunk_liveness_checker.cc chunk_stripe_checker.cc chunk_stripe_faults.cc chunk_stripe_workload.cc
    chunk_bundle_checker.cc reference_code.cc stripe_sim_test.cc
  ALONE claim_sim_test.cc sim_master.cc
  DEPS client_logic sim_groups chunkserver_control common_raft_driver raft_shim_for_tests common_retry
       test_support)
ballast_test(shard_sim_test LABEL sim SOURCES shard_cluster.cc shard_sim_test.cc DEPS sim_groups)
ballast_test(group_sim_test LABEL sim SOURCES group_sim_test.cc group_world.cc DEPS ballastd_logic shardctl_core test_support)
ballast_test(sim_twins_test LABEL unit
  SOURCES sim_process.cc sim_twins_test.cc
  DEPS sim_groups)
if(BALLAST_GRPC)
  ballast_test(history_sim_test LABEL sim TIMEOUT 3600
    SOURCES history_checks.cc history_copy.cc history_groups.cc history_sim_test.cc history_world.cc
    DEPS master_metadata replication_logic test_support)
endif()
