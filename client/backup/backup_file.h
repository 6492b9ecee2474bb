// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/crc.h"
#include "common/env/files/file_system.h"
#include "protos/internal/backup_log.pb.h"

// The backup file (client/backup/FORMATS.md). Nothing here is thread-safe.

namespace ballast::backup {

namespace format = v1::backup_log;

// Appends records to a file (WriteBackupFile), or to a backup that is sent instead of stored.
class BackupWriter {
 public:
  using Output = std::function<absl::Status(uint64_t offset, absl::string_view bytes)>;

  // Writes a backup whose groups `fill` adds, and returns its size.
  static absl::StatusOr<uint64_t> Write(Output output, const format::Header& header,
                                        absl::FunctionRef<absl::Status(BackupWriter&)> fill);

  // Groups and their images are added in ascending order.
  absl::Status AddGroup(const format::Group& group);
  absl::Status AddPiece(const std::string& image, absl::string_view data);

 private:
  explicit BackupWriter(Output output) : output_(std::move(output)) {}
  absl::Status Append(const format::Record& record);

  Output output_;
  uint64_t offset_ = 0;
  Crc32c crc_;
};

// Atomically replaces `path` by a backup whose groups `fill` adds, and returns its size. Durable on
// return. ALREADY_EXISTS if `path` holds something that is not a backup. If the new backup has lost
// objects and the one at `path` has none, that one is kept as `path`.complete.
absl::StatusOr<uint64_t> WriteBackupFile(FileSystem& fs, const std::string& path,
                                         const format::Header& header,
                                         absl::FunctionRef<absl::Status(BackupWriter&)> fill);

// The same with a backup that `write` puts into the file as it is.
absl::Status ReplaceBackupFile(FileSystem& fs, const std::string& path,
                               absl::FunctionRef<absl::Status(File&)> write);

// Reads only the start of the file. Errors: as BackupReader.
absl::StatusOr<format::Header> ReadBackupHeader(FileSystem& fs, const std::string& path);
// Whether that header is readable and names no lost objects.
bool IsCompleteBackup(FileSystem& fs, const std::string& path);

// Reads a backup from start to end, one image in memory at a time. The file outlives the reader.
//   INVALID_ARGUMENT      not a backup
//   FAILED_PRECONDITION   written by a newer release
//   DATA_LOSS             damaged or truncated
class BackupReader {
 public:
  using ImageVisitor =
      absl::FunctionRef<absl::Status(const std::string& name, absl::string_view image)>;

  static absl::StatusOr<BackupReader> Open(File& file);

  const format::Header& header() const { return header_; }
  // None: the file is complete. Otherwise ReadImages must be called next.
  absl::StatusOr<std::optional<format::Group>> NextGroup();
  absl::Status ReadImages(ImageVisitor visit);

 private:
  explicit BackupReader(File& file) : file_(&file) {}
  absl::StatusOr<std::string> ReadBytes(size_t bytes);
  absl::Status Advance();
  absl::Status Damaged(absl::string_view reason) const;

  File* file_;
  uint64_t offset_ = 0;
  Crc32c crc_;
  format::Header header_;
  format::Record next_;
  std::optional<uint32_t> group_;  // the latest one
};

}  // namespace ballast::backup
