// SPDX-License-Identifier: Apache-2.0
#include "common/types/objects/forks.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/types/objects/buckets.h"

namespace ballast {
namespace {

// A private object stays private if the fork is made public, as a copy would.
bool BelongsToParent(const v1::UserMetadata& entry) {
  if (entry.name().starts_with("x-amz-acl"))
    return entry.name() != "x-amz-acl" || entry.value() != "private";
  return entry.name() == "x-ballast-version-id" || entry.name() == "x-ballast-replica";
}

template <typename Predicate>
void EraseEntries(v1::ObjectInfo& object, Predicate erases) {
  auto& entries = *object.mutable_metadata();
  entries.erase(std::remove_if(entries.begin(), entries.end(), erases), entries.end());
}

}  // namespace

std::string KeyInBucket(absl::string_view key, absl::string_view bucket) {
  return absl::StrCat(bucket, key.substr(key.find('/')));
}

void Inherit(absl::string_view fork, const v1::ForkSource& source, v1::ObjectInfo& object) {
  std::string parent_key = std::exchange(*object.mutable_key(), KeyInBucket(object.key(), fork));
  if (object.is_folder()) return;
  object.set_parent_key(std::move(parent_key));
  object.set_parent_generation(object.generation());
  object.set_generation(kInheritedGeneration);
  object.clear_version_id();
  object.clear_noncurrent_unix_ms();
  object.clear_lock();
  object.clear_receipts();
  object.clear_replication_state();
  for (const v1::ObjectInfo::ForkedMetadata& earlier : object.forked_metadata()) {
    if (!std::ranges::contains(earlier.snapshot_ids(), source.snapshot_id())) continue;
    EraseEntries(object, [](const auto& entry) { return IsMutableInVersion(entry.name()); });
    object.mutable_metadata()->MergeFrom(earlier.metadata());
  }
  object.clear_forked_metadata();
  EraseEntries(object, BelongsToParent);
}

}  // namespace ballast
