# Opens key files that Vault protects, for ballastd and `ballast`.
if(BALLAST_GRPC)
  ballast_library(vault_wrapping SOURCES vault_check.cc vault_origin.cc vault_wrapping.cc DEPS common_security s3_config_files s3_vault)
endif()
