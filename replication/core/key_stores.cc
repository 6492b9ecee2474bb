// SPDX-License-Identifier: Apache-2.0
#include "replication/core/key_stores.h"

#include <utility>

#include "absl/strings/match.h"

namespace ballast::replication {

SourceEntry::SourceEntry(const v1::ObjectInfo& object, const KeyRules& rules) : object(&object) {
  if (is_marker()) {
    version.selection = rules.deletions;
  } else if (rules.describe != nullptr) {
    version = rules.describe(object);
  } else {
    version.size_bytes = object.size_bytes();
  }
  origin = {rules.source_id, object.generation(), object.modified_unix_ms()};
  // A version that has come back to this bucket was first written here before, so with a lower generation.
  if (version.origin.has_value() && (version.origin->bucket_id != rules.source_id ||
                                     version.origin->generation < object.generation())) {
    origin = *version.origin;
    origin.sender_id = origin.bucket_id == rules.source_id ? "" : rules.source_id;
  }
  came_from_remote = version.origin.has_value() && version.origin->CameFrom(rules.remote_id);
  if (came_from_remote && !rules.promoted) version.access.reset();
  // The destination has sent it while this rule existed. If it lacks it now, it has deleted it.
  if (came_from_remote && origin.unix_ms >= rules.since_unix_ms) {
    version.selection = Selection::kSkip;
  }
  for (const v1::Receipt& one : object.receipts()) {
    if (one.target() != rules.target) continue;
    receipt = &one;
    remote_version_id = RemoteVersionIn(one.remote_version_id());
  }
}

bool SourceEntry::IsOriginOf(const RemoteEntry& remote) const {
  return !is_marker() && remote.origin.has_value() && remote.origin->IsSameEntry(origin);
}

bool SourceEntry::Contradicts(const RemoteEntry& remote) const {
  // An original that was stored without an MD5 has a derived ETag, unlike its replica.
  const bool is_derived = came_from_remote && absl::StrContains(remote.etag, '-');
  return remote.size_bytes != version.size_bytes ||
         (version.keeps_etag && !is_derived && !remote.has_opaque_etag &&
          !absl::EqualsIgnoreCase(remote.etag, version.etag));
}

bool SourceEntry::HasContentOf(const RemoteEntry& remote) const {
  return !is_marker() && !remote.is_marker && remote.size_bytes == version.size_bytes &&
         !version.etag.empty() && absl::EqualsIgnoreCase(remote.etag, version.etag);
}

bool SourceEntry::MayTakeOver(const RemoteEntry& remote, const KeyRules& rules) const {
  if (!HasContentOf(remote)) return false;
  if (!remote.origin.has_value() || remote.origin->bucket_id == rules.remote_id) return true;
  // Another source is still using its replica, unless this one was imported from the copy to replace it.
  return version.is_imported &&
         (rules.remote_id.empty() || remote.origin->unix_ms / 1000 == origin.unix_ms / 1000);
}

std::string RemoteVersionIn(const std::string& receipt) {
  std::string id = ReceiptText::Parse(receipt).version_id;
  return id == kNullVersionId ? "" : std::move(id);
}

}  // namespace ballast::replication
