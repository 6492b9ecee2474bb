# `ballast import`.

# Its decisions and documents. Pure.
ballast_library(s3_import_logic
  SOURCES etags.cc key_plan.cc listing_page.cc selection.cc setting_documents.cc
  DEPS s3_documents)

if(BALLAST_GRPC)
  ballast_library(s3_import
    SOURCES bucket_import.cc bucket_pass.cc bucket_settings.cc http_client.cc key_import.cc key_lister.cc
            remote_store.cc report.cc version_attributes.cc version_copy.cc
    ALONE import_verb.cc temporary_key.cc
    DEPS s3_import_logic client client_cli s3_curl)
endif()
