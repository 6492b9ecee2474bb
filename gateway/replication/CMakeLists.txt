# SPDX-License-Identifier: Apache-2.0
# The delivery of pending keys to other stores.

# The decisions about one key. Pure.
ballast_library(replication_core
  SOURCES core/check_plan.cc core/check_state.cc core/fetch_cursors.cc
          core/key_attempt.cc core/key_comparison.cc core/key_delivery.cc core/remote_history.cc core/reservation.cc
          core/source_entry.cc core/surplus.cc core/unversioned_delivery.cc core/versioned_delivery.cc
  DEPS common_replica_origin)

if(BALLAST_GRPC)
  # What the admin service needs too: the test of a destination, and the progress.
  ballast_library(replication_progress SOURCES check/check_records.cc
    bucket_claims.cc progress.cc progress_metrics.cc
    copy_status.cc source_reports.cc remote_bucket.cc
    imported_buckets.cc wakeup.cc
            limitations/limitation.cc limitations/probe.cc limitations/records.cc limitations/reduction.cc
    DEPS gateway_protos replication_core s3_endpoint s3_transfer)
  # What is written beside the objects, so that a lost store can be restored.
  ballast_library(replication_recovery
    SOURCES recovery/catalog.cc recovery/described_records.cc recovery/description_writer.cc recovery/format.cc
            recovery/consistent_rights.cc recovery/journal.cc recovery/remote_files.cc
    DEPS replication_progress)
  ballast_library(replication
    SOURCES destination_load.cc key_requests.cc key_sender.cc lane.cc lost_copy.cc remote_link.cc replicator.cc
            pending_upload.cc prune.cc refilter.cc source_keys.cc source_versions.cc verify.cc
            check/bucket_watch.cc check/check_step.cc check/copy_comparison.cc check/data_comparison.cc check/remote_expiry.cc
    DEPS replication_core replication_progress replication_recovery)
endif()
