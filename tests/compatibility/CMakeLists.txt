# SPDX-License-Identifier: Apache-2.0
ballast_add_test(released_names_test LABEL unit
  COMMAND ${BALLAST_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/released_names_test.py)
