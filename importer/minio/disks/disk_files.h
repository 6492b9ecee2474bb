// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "common/env/files/file_system.h"

namespace ballast::s3::importer::minio {

// Directories of MinIO's disks. Errors have the codes of common/env/files/file_system.h.

struct Directory {
  std::set<std::string> subdirectories;  // without symbolic links, which MinIO does not follow
  std::set<std::string> files;           // all other entries
};

// Whether an error concerns one disk's data, so that other disks may make up for it. Missing
// permissions and resources do not: they must never be taken for lost data.
bool IsDiskFault(const absl::Status& status);

// Adds advice to PERMISSION_DENIED.
absl::Status ExplainAccess(const absl::Status& status);

// All access to MinIO's files, which may be on other machines.

// Every step can be repeated.
struct FileStep {
  // The numbers are those of protos/internal/minio_service.proto.
  enum Kind {
    kList = 1,
    kReadAll = 2,      // RESOURCE_EXHAUSTED if the file is larger than `size_bytes`
    kReadRange = 3,    // fewer bytes only at the end of the file
    kMeasure = 4,      // the space that removing the entry would free
    kMayRemove = 5,    // of a disk: PERMISSION_DENIED if it cannot be changed
    kSync = 6,         // of a disk: makes the marks durable
    kMark = 7,         // of a key's directory: renames xl.meta to xl.meta.consumed
    kRemoveParts = 8,  // of a data directory
    kRemoveMark = 9,   // of a key's directory
    kRemoveIfEmpty = 10,
  };
  Kind kind = kList;
  std::string path;
  uint64_t size_bytes = 0;
  uint64_t offset = 0;
};

struct FileResult {
  absl::Status status;  // with the codes of common/env/files/file_system.h
  Directory directory = {};
  std::string bytes = {};
  // Of kMeasure. The file system is named by its st_dev, or on another machine by a chunk server on it.
  uint64_t used_bytes = 0;
  uint64_t device = 0;
  std::string server_id = {};
};

// Thread-safe.
class DiskFiles {
 public:
  virtual ~DiskFiles() = default;

  // One result for each step. Changes of one disk run in order, also after a failure. A machine that
  // does not respond is waited for; if that is cancelled, its steps are UNAVAILABLE.
  virtual std::vector<FileResult> Run(absl::Span<const FileStep> steps) = 0;
};

// Here and wherever it is stored, a null `files` stands for this machine.
std::vector<FileResult> RunSteps(DiskFiles* files, absl::Span<const FileStep> steps);
FileResult RunStep(DiskFiles* files, const FileStep& step);
// Returns the first failure.
absl::Status RunAll(DiskFiles* files, absl::Span<const FileStep> steps);

// Whether the step concerns only MinIO's files on `disk`, and removes only those of objects. Pure.
bool IsConfinedTo(const std::string& disk, const FileStep& step);

// A part file, which is opened by the first read. On another machine it reads ahead. For one thread.
class PartFile {
 public:
  PartFile(DiskFiles* files, std::string path);

  // As File::ReadAt.
  absl::StatusOr<size_t> ReadAt(uint64_t offset, size_t bytes, char* out);

 private:
  DiskFiles* const files_;
  const std::string path_;
  std::unique_ptr<File> local_;
  std::string ahead_;
  uint64_t ahead_offset_ = 0;
};

}  // namespace ballast::s3::importer::minio
