# SPDX-License-Identifier: Apache-2.0
# The S3 client and the verified copy, which imports and replication share.

# Decisions and documents. Pure.
ballast_library(s3_transfer_logic
  SOURCES etags.cc key_plan.cc listing_page.cc retry_after.cc setting_documents.cc
  DEPS s3_documents)

if(BALLAST_GRPC)
  ballast_library(s3_transfer
    SOURCES bucket_settings.cc http_client.cc key_lister.cc remote_store.cc report.cc store.cc tags_and_locks.cc
            kms_probe.cc object_acls.cc setting_requests.cc verified_upload.cc version_attributes.cc version_copy.cc
            resumption.cc
    ALONE followed_settings.cc
    DEPS s3_transfer_logic client s3_crypto s3_curl s3_event_rules)
  ballast_library(s3_local_store SOURCES local_store.cc DEPS s3_endpoint s3_transfer)
endif()
