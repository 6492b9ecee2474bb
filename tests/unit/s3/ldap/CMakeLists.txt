# SPDX-License-Identifier: Apache-2.0
if(BALLAST_GRPC)
  ballast_test(ldap_test LABEL integration SOURCES ldap_test.cc DEPS s3 test_support)
endif()
