// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

// Where a store's files are on a disk that an operator names. MinIO's buckets are the top-level
// directories of its disks, and may have the names of Ballast's own entries.

namespace ballast::backup {

// No bucket can have this name.
inline constexpr char kNestedStoreName[] = ".ballast";
inline constexpr char kMinioSystemName[] = ".minio.sys";

// True if MinIO has used the directory.
bool HasMinioData(const std::string& disk);

// DISK/.ballast if that exists, or if the disk is MinIO's and no earlier release has put a store
// directly on it; otherwise `disk`. Changes nothing, and is idempotent.
std::string StoreDirectory(const std::string& disk);

// DISK for DISK/.ballast; empty for any other directory.
std::string EnclosingDisk(const std::string& directory);

}  // namespace ballast::backup
