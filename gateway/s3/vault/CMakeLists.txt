# The transit engine of Vault and OpenBao.

if(BALLAST_GRPC)
  # Settings, the client and the cache of keys. No cluster.
  ballast_library(s3_vault SOURCES gate.cc http.cc keys.cc lease.cc reply.cc session.cc settings.cc transit.cc
    DEPS common_cli s3_crypto s3_curl s3_minio_config)
  ballast_library(s3_vault_keys SOURCES probe.cc refresher.cc DEPS s3_endpoint s3_vault)
  target_link_libraries(s3_endpoint PUBLIC s3_vault s3_vault_keys)
endif()
