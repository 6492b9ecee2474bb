# SPDX-License-Identifier: Apache-2.0
# The delivery of pending keys to other stores.

# The decisions about one key. Pure.
ballast_library(replication_core
  SOURCES core/fetch_cursors.cc
          core/key_attempt.cc core/key_comparison.cc core/key_delivery.cc core/remote_history.cc core/reservation.cc
          core/source_entry.cc core/unversioned_delivery.cc core/versioned_delivery.cc
  DEPS common_replica_origin)

if(BALLAST_GRPC)
  # What the admin service needs too: the test of a destination, and the progress.
  ballast_library(replication_progress SOURCES bucket_claims.cc progress.cc progress_metrics.cc remote_bucket.cc
    wakeup.cc
            limitations/limitation.cc limitations/probe.cc limitations/records.cc limitations/reduction.cc
    DEPS gateway_protos s3_endpoint s3_transfer)
  ballast_library(replication
    SOURCES destination_load.cc key_requests.cc key_sender.cc lane.cc lost_copy.cc remote_link.cc replicator.cc
            pending_upload.cc source_keys.cc source_versions.cc verify.cc
    DEPS replication_core replication_progress)
endif()
