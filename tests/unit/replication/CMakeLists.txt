# SPDX-License-Identifier: Apache-2.0
ballast_test(replication_core_test LABEL unit
  SOURCES key_delivery_test.cc pacing_test.cc
  ALONE key_comparison_test.cc
  DEPS replication_core)
ballast_test(reservation_test LABEL unit SOURCES fetch_cursors_test.cc reservation_test.cc
  DEPS master_leader replication_core test_support)
