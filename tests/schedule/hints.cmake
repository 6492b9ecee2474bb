# SPDX-License-Identifier: Apache-2.0
# Makes ctest start long entries first, also in a new clone, where it has no times of an earlier run.
# COST is roughly the seconds that an entry takes beside others. Names that a preset lacks are ignored.

set_tests_properties(console_browser_e2e master_database_test upgrade_fixtures_e2e PROPERTIES COST 300)
set_tests_properties(cluster_growth_e2e cluster_erasure_e2e cluster_sick_member_e2e mirror_crash_test
  packages_node_package_e2e packages_python_package_e2e same_answers_test tools_s3_clients_e2e PROPERTIES COST 120)
set_tests_properties(
  chaos_e2e cluster_deployment_e2e cluster_join_election_e2e cluster_recovery_e2e cluster_secure_e2e programs_faults_e2e
  clients_python_example_e2e s3_matrix_e2e s3_races_e2e masters_shards_e2e
  PROPERTIES COST 80)
set_tests_properties(
  backup_ballastd_e2e chaos_ballastd_e2e clients_client_e2e cluster_access_e2e cluster_join_e2e
  containers_compose_replicated_e2e chunks_deletes_e2e disks_loss_e2e erasure_disks_e2e erasure_objects_e2e
  erasure_protection_e2e chaos_claims_e2e masters_groups_e2e host_cluster_e2e scale_database_e2e versions_undelete_e2e
  PROPERTIES COST 50)
set_tests_properties(
  console_machines_e2e console_server_e2e chunks_disk_e2e erasure_cluster_e2e failover_machine_loss_e2e
  masters_group_status_e2e chunks_healing_e2e s3_import_ballastd_e2e chunks_servers_e2e programs_standalone_e2e
  status_disks_e2e status_full_disks_e2e chunks_writes_e2e access_identities_e2e admin_methods_e2e
  minio_admin_routes_e2e oidc_login_e2e replication_delivery_e2e replication_recovery_e2e replication_standby_e2e
  scale_damage_e2e versions_history_e2e
  PROPERTIES COST 30)

# These mostly wait, so they run one at a time among the busy entries at the start.
set_tests_properties(disks_reboot_e2e PROPERTIES COST 350)
set_tests_properties(clients_client_away_e2e PROPERTIES COST 130)
set_tests_properties(replication_faults_e2e PROPERTIES COST 100)
# These never wait, so they run among the entries that often do.
set_tests_properties(s3_model_e2e PROPERTIES COST 60)
set_tests_properties(chunk_sim_test PROPERTIES COST 40)

# An entry with PROCESSORS gets its slots only at the start, from another such entry, or when all others have ended.
# These costs make them follow each other from the start.
# Their clients never pause, so they keep more than one processor busy.
set_tests_properties(
  masters_linearizable_e2e masters_partition_e2e s3_linearizable_e2e
  PROPERTIES COST 250 PROCESSORS 2)
# Ten machines with the default election timeout: starved of processor time, they also starve the clusters beside them.
set_tests_properties(cluster_master_groups_e2e PROPERTIES COST 400 PROCESSORS 3)

# The entries of a line of shares.txt run as with --full, and start first.
string(REPLACE " " ";" share "$ENV{BALLAST_SHARE}")
foreach(entry IN LISTS share)
  string(REGEX MATCH "^([^:]*):?(.*)$" entry "${entry}")
  set_tests_properties(${CMAKE_MATCH_1} ${CMAKE_MATCH_1}_e2e PROPERTIES COST 1000
    ENVIRONMENT_MODIFICATION "BALLAST_FULL=set:1;BALLAST_LONG=set:${CMAKE_MATCH_2}")
endforeach()

if(NOT "$ENV{BALLAST_FULL}" STREQUAL "")
  # Each needs all processors for half an hour or more. Beside others, it or they exceed their time limits.
  set_tests_properties(cluster_scale_e2e install_clean_root_e2e PROPERTIES COST 3600 RUN_SERIAL ON)
  # These take 10 to 30 minutes, so they start early.
  set_tests_properties(replication_peers_e2e s3_denials_e2e status_overwrites_e2e PROPERTIES COST 240)
endif()
