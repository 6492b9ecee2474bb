// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "tools/import/disk_import.h"

namespace ballast::s3::importer {

// Makes the buckets, versioning and versions of `destination` equal to those on MinIO's disks, and
// DELETES all others (docs/internals/decisions/0059-prepared-conversion.md). It copies no identities,
// locks or other settings. With ImportOptions::consume it only deletes, and only in `destination`.
// Requires: nothing else has written to `destination`. It may be interrupted at any step.
//
// Failures of keys go to `report`. The result is the first error that left a bucket unfinished.
absl::Status CopyDifference(const DiskImport& import, Store& destination, const AdminCall& admin,
                            Report& report);

}  // namespace ballast::s3::importer
