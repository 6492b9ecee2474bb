# Keys, certificates and their files; no network.
ballast_library(common_security
  SOURCES
    certificates.cc crypto.cc join_token.cc key_files.cc security_directory.cc
    tls_stream.cc
  DEPS common_env common_types OpenSSL::Crypto OpenSSL::SSL)

# AesGcm::MakeVectorEngine, for the programs that encrypt much. The installed client library does not depend on it.
add_library(vector_gcm INTERFACE)
if(IPSEC_MB_LIBRARY)
  add_library(vector_gcm_object OBJECT vector_gcm.cc)
  target_link_libraries(vector_gcm_object PRIVATE ballast_flags absl::strings)
  target_sources(vector_gcm INTERFACE $<TARGET_OBJECTS:vector_gcm_object>)
  target_link_libraries(vector_gcm INTERFACE ${IPSEC_MB_LIBRARY} OpenSSL::Crypto)
endif()
