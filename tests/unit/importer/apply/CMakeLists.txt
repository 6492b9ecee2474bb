# SPDX-License-Identifier: Apache-2.0
# Tests of provisioning from a file.
ballast_test(apply_test LABEL unit SOURCES bucket_command_test.cc document_test.cc DEPS importer_logic ballast_logic)
