# SPDX-License-Identifier: Apache-2.0
ballast_test(replication_rules_test LABEL unit SOURCES report_test.cc rules_test.cc switch_plan_test.cc
  DEPS admin_logic catalog_logic test_support)
