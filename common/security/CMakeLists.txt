# Keys, certificates and their files; no network.
ballast_library(common_security
  SOURCES
    certificates.cc crypto.cc join_token.cc key_files.cc rotation_steps.cc security_directory.cc tls_stream.cc
  DEPS common_env common_types OpenSSL::Crypto OpenSSL::SSL)
