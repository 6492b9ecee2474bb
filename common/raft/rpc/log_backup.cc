// SPDX-License-Identifier: Apache-2.0
#include "common/raft/rpc/log_backup.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/raft/log/raft_log.h"
#include "common/raft/storage/wal.h"
#include "common/types/error.h"

namespace ballast {

StateExport::StateExport(const StateMachine& machine) {
  for (auto& image : machine.BeginAllImages()) images_.push_back(std::move(image));
}

absl::StatusOr<v1::ReadExportResponse> StateExport::Read(uint64_t sequence,
                                                         store::BlockingRead* pending) {
  if (sequence == sequence_ + 1) {
    RETURN_IF_ERROR(FillBuffer(pending));
    if (pending != nullptr && *pending) return v1::ReadExportResponse();
    latest_ = TakePiece();
    sequence_ = sequence;
  } else if (sequence == 0 || sequence != sequence_) {
    return InvalidArgument(absl::StrCat("the next piece is ", sequence_ + 1, ", not ", sequence));
  }
  return latest_;
}

absl::Status StateExport::FillBuffer(store::BlockingRead* pending) {
  while (offset_ == buffer_.size() && !images_.empty()) {
    ImagePieces& image = *images_.front().second;
    if (pending != nullptr) {
      *pending = image.Prepare(kPieceBytes);
      if (*pending) break;
    }
    ASSIGN_OR_RETURN(buffer_, image.TryNext(kPieceBytes));
    offset_ = 0;
    if (buffer_.empty()) images_.pop_front();
  }
  return absl::OkStatus();
}

v1::ReadExportResponse StateExport::TakePiece() {
  v1::ReadExportResponse piece;
  if (images_.empty()) return piece;
  piece.set_image(images_.front().first);
  piece.set_data(buffer_.substr(offset_, 2 * kPieceBytes));
  piece.set_crc32c(ComputeCrc32c(piece.data()).value);
  offset_ += piece.data().size();
  return piece;
}

absl::Status FormatMemberFromImages(FileSystem& fs, const std::string& directory,
                                    const MemberIdentity& identity, SnapshotId id,
                                    absl::FunctionRef<absl::Status(ImageSink)> write_images) {
  return FormatMemberFolder(fs, directory, identity, [&](const std::string& log) -> absl::Status {
    RaftLogOptions options;
    options.cluster_id = identity.cluster_id;
    options.group = identity.group;
    options.self = identity.node;
    options.voters = {identity.node};
    options.folder = log;
    options.seed = MakeSeed();
    options.segment_bytes = KiB(64);  // the first start begins a segment of its own
    RETURN_IF_ERROR(RaftLog::Format(fs, options));
    WalReplay replay;
    const Wal::Options wal_options = {.cluster_id = identity.cluster_id,
                                      .group = identity.group.value(),
                                      .salt = MakeSeed(),
                                      .segment_bytes = options.segment_bytes};
    ASSIGN_OR_RETURN(const auto wal, Wal::Open(fs, JoinPath(log, "wal"), wal_options, &replay));
    SnapshotStore snapshots(fs, JoinPath(log, "snapshot"),
                            {.cluster_id = identity.cluster_id,
                             .group = identity.group.value(),
                             .configuration = *replay.log().At(1).payload});
    std::vector<SnapshotFile> files;
    const auto add = [&](const std::string& name, absl::string_view image) {
      files.push_back({name, image.size(), ComputeCrc32c(image)});
      return snapshots.WritePage(id, name, 0, image);
    };
    RETURN_IF_ERROR(write_images(add));
    RETURN_IF_ERROR(snapshots.CommitSnapshot(id, std::move(files)).status());
    // Without the reset, a damaged snapshot would open as an empty log.
    return wal->Write(
        {WalHard{.term = id.term, .vote = 0}, WalReset{.index = id.index, .term = id.term}});
  });
}

}  // namespace ballast
