// SPDX-License-Identifier: Apache-2.0
#include "common/raft/log_import.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/raft/raft_log.h"
#include "common/raft/wal.h"

namespace ballast {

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
    std::sort(files.begin(), files.end(),
              [](const SnapshotFile& a, const SnapshotFile& b) { return a.name < b.name; });
    RETURN_IF_ERROR(snapshots.CommitSnapshot(id, std::move(files)).status());
    // Without the reset, a damaged snapshot would open as an empty log.
    return wal->Write(
        {WalHard{.term = id.term, .vote = 0}, WalReset{.index = id.index, .term = id.term}});
  });
}

}  // namespace ballast
