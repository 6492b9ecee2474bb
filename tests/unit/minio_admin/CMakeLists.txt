# SPDX-License-Identifier: Apache-2.0
# Tests of MinIO's admin API.
