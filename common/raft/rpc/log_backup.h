// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/files/file_system.h"
#include "common/raft/state_machine.h"
#include "common/raft/storage/member_folder.h"
#include "common/raft/storage/snapshot_store.h"
#include "protos/backup_service.pb.h"

namespace ballast {

// All images of a state machine as of one moment, read in pieces while the machine keeps changing.
// Holds the old values of what changed and has not been read yet. Use it on the machine's executor.
class StateExport {
 public:
  static constexpr size_t kPieceBytes = size_t{256} << 10;

  explicit StateExport(const StateMachine& machine);

  // Implements ReadExport of protos/backup_service.proto.
  // With `pending`, it sets that instead of waiting for a disk: run it, and repeat the call.
  absl::StatusOr<v1::ReadExportResponse> Read(uint64_t sequence,
                                              store::BlockingRead* pending = nullptr);

 private:
  absl::Status FillBuffer(store::BlockingRead* pending);
  v1::ReadExportResponse TakePiece();

  std::deque<std::pair<std::string, std::unique_ptr<ImagePieces>>> images_;
  std::string buffer_;  // of the first image; a machine may return more than was requested
  size_t offset_ = 0;   // in buffer_
  uint64_t sequence_ = 0;
  v1::ReadExportResponse latest_;
};

using ImageSink = absl::FunctionRef<absl::Status(const std::string& name, absl::string_view image)>;

// Formats the directory of a single voter whose state is the snapshot `id`. `write_images` passes
// each image to the sink. Durability and errors: as FormatMemberFolder.
absl::Status FormatMemberFromImages(FileSystem& fs, const std::string& directory,
                                    const MemberIdentity& identity, SnapshotId id,
                                    absl::FunctionRef<absl::Status(ImageSink)> write_images);

}  // namespace ballast
