# SPDX-License-Identifier: Apache-2.0
# MinIO's admin API.
