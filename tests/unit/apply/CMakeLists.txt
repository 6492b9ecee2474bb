# SPDX-License-Identifier: Apache-2.0
# Tests of provisioning from a file.
ballast_test(apply_test LABEL unit SOURCES document_test.cc DEPS apply_document)
