# SPDX-License-Identifier: Apache-2.0
# Tests of the reader of MinIO's disks.
