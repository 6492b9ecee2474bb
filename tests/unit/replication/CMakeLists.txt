# SPDX-License-Identifier: Apache-2.0
ballast_test(replication_core_test LABEL unit
  SOURCES check_plan_test.cc key_delivery_test.cc pacing_test.cc retention_test.cc
  ALONE key_comparison_test.cc
  DEPS replication_logic)
if(BALLAST_GRPC)
  ballast_test(resumption_test LABEL unit SOURCES resumption_test.cc version_requests_test.cc DEPS replication)
endif()
if(BALLAST_GRPC)
  ballast_test(recovery_test LABEL unit SOURCES recovery_test.cc DEPS replication)
endif()
ballast_test(reservation_test LABEL unit SOURCES fetch_cursors_test.cc reservation_test.cc
  DEPS master_leader replication_logic test_support)
if(BALLAST_GRPC)
  ballast_test(limitations_test LABEL unit SOURCES limitations_test.cc DEPS replication)
endif()
if(BALLAST_GRPC)
  ballast_test(settings_diff_test LABEL unit SOURCES settings_diff_test.cc DEPS admin)
endif()
