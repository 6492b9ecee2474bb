# SPDX-License-Identifier: Apache-2.0
# The delivery of pending keys to other stores.

# The decisions about one key. Pure.
ballast_library(replication_core
  SOURCES core/key_attempt.cc core/key_comparison.cc core/key_delivery.cc core/remote_history.cc core/source_entry.cc
          core/unversioned_delivery.cc core/versioned_delivery.cc
  DEPS common_replica_origin)
