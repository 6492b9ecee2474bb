// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>

#include "absl/strings/string_view.h"
#include "services/master/metadata/objects/draft_table.h"
#include "services/master/metadata/objects/replica_source.h"

// How unfinished writes and uploads follow a changed number of replicas. Part of the log's meaning.

namespace ballast::master {

// Generation 0 in FollowDefaultReplicas.versions names the drafts of a key. This follows the key in such a
// position.
inline constexpr absl::string_view kDraftsPositionSuffix("\0\xff\xff\xff\xff\xff\xff\xff\xff", 9);

// The rule of a write or upload that is to follow `source`. A client that is still writing rejects
// placements with fewer servers than were required when it began, so that is the lower limit.
inline ReplicaRule RebindDraft(const DraftTable& drafts, const Draft& whole,
                               const DefaultReplicas& setting, ReplicaSource source) {
  const ReplicaRule now = whole.rule();
  if (now.source != mlog::REPLICA_SOURCE_DEFAULT && now.source != mlog::REPLICA_SOURCE_BUCKET) {
    return now;
  }
  ReplicaRule next = setting.Rebind(now, source);
  if (next.wanted >= now.wanted) return next;
  if (!whole.is_upload()) next.wanted = std::max(next.wanted, whole.required_replicas);
  drafts.ForEachPart(whole.id, 0, [&next](const Draft& part) {
    if (!part.finished()) next.wanted = std::max(next.wanted, part.required_replicas);
    return true;
  });
  return next;
}

}  // namespace ballast::master
