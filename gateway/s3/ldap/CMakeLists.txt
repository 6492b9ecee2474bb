# LDAP and Active Directory.

# Settings, DNs and filters. Pure.
ballast_library(s3_ldap_core SOURCES dn.cc entry.cc person.cc settings.cc DEPS client_identities common_types s3_minio_config)

if(BALLAST_GRPC)
  # The stored users and their policies. No libldap.
  ballast_library(s3_ldap_records SOURCES accounts.cc mappings.cc member.cc
    DEPS client s3_http s3_ldap_core s3_policy)
  ballast_library(s3_ldap
    SOURCES connection.cc directory.cc login_gate.cc lookup.cc probe.cc stream.cc sync.cc
    ALONE resolver.cc
    DEPS s3_configuration s3_ldap_records OpenSSL::SSL PkgConfig::LDAP)
  target_link_libraries(s3_ldap PUBLIC resolv)  # needed before glibc 2.34; otherwise the linker drops it
  target_link_libraries(s3_endpoint PUBLIC s3_ldap)
endif()
