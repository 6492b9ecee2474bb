// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "tools/import/minio/disk_files.h"
#include "tools/import/minio/stored_key.h"

namespace ballast::s3::importer::minio {

// FAILED_PRECONDITION if RemoveKey would delete more than `stored.versions`.
absl::Status CheckNoStaleVersions(const StoredKey& stored);

// Deletes the files of all versions of a key, and directories that become empty, but not the bucket's.
// Needs no free space. If it stops at any step, the key is either whole or `is_consumed`, and a call
// for what is then loaded finishes. ABORTED, and nothing is deleted, if the key has changed.
absl::Status RemoveKey(const StoredKey& stored);

// The two halves of RemoveKey. With FileStep::kSync between them, its guarantee also holds if a
// machine loses power.
absl::Status MarkKey(const StoredKey& stored);
absl::Status RemoveMarkedKey(const StoredKey& stored);

// A step from kMayRemove on, on this machine.
absl::Status RunRemovalStep(const FileStep& step);

}  // namespace ballast::s3::importer::minio
