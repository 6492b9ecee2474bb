// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/base/check.h"
#include "common/raft/storage/member_folder.h"

namespace ballast::testing {

// Creates /member in the legacy format, with an empty log directory.
inline MemberIdentity FormatLegacyMember(FileSystem& fs) {
  MemberIdentity identity{.service = "master",
                          .cluster_id = "00000000-0000-4000-8000-0000000000aa",
                          .shard_count = 4,
                          .group = GroupId(1),
                          .node = NodeId(1),
                          .voters = {{NodeId(1), "h:1"}},
                          .format = kMemberFormatLegacy};
  CHECK_OK(FormatMemberFolder(fs, "/member", identity,
                              [](const std::string&) { return absl::OkStatus(); }));
  return identity;
}

inline uint32_t FormatOfMember(FileSystem& fs) {
  return MemberFolder::Open(fs, "/member", "master").value()->identity().format;
}

}  // namespace ballast::testing
