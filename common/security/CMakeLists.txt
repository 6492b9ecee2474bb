# Keys, certificates and their files; no network.
ballast_library(common_security SOURCES aes_gcm.cc certificates.cc crypto.cc join_token.cc security_directory.cc tls_cipher.cc
          key_files.cc rotation_steps.cc wrapping_key.cc wrong_clock.cc
  ALONE tls_stream.cc
  DEPS common_env common_types OpenSSL::Crypto OpenSSL::SSL)
