# SPDX-License-Identifier: Apache-2.0
ballast_test(disk_arguments_test LABEL unit SOURCES disk_arguments_test.cc DEPS standalone_arguments)
