# SPDX-License-Identifier: Apache-2.0
# The S3 client, and the delivery of pending keys to other stores.

ballast_library(replication_logic
  SOURCES
    core/check_state.cc core/key_delivery.cc core/key_stores.cc
    core/reservation.cc
    transfer/etags.cc transfer/key_plan.cc transfer/listing_page.cc
    transfer/setting_documents.cc transfer/store_errors.cc
  DEPS s3_logic)

if(BALLAST_GRPC)
  ballast_library(replication
    SOURCES
      progress.cc remote_link.cc source_reports.cc
      check/check_records.cc check/copy_comparison.cc check/verify.cc
      delivery/imported_buckets.cc delivery/key_requests.cc delivery/key_sender.cc delivery/replicator.cc
      delivery/source_versions.cc
      limitations/records.cc
      recovery/description_writer.cc recovery/format.cc
      transfer/bucket_settings.cc transfer/http_client.cc transfer/kms_probe.cc transfer/local_store.cc
      transfer/object_acls.cc transfer/remote_store.cc transfer/report.cc
      transfer/store.cc transfer/verified_upload.cc
    DEPS replication_logic s3)
endif()
