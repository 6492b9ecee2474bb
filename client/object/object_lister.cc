// SPDX-License-Identifier: Apache-2.0
#include "client/object/object_lister.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/object/forks.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/key.h"

namespace ballast::client {
namespace {

// How many of the first `limit` keys `group` probably has at most: keys are hashed to shards, so
// this is the mean plus three standard deviations.
size_t ShareOfPage(size_t limit, GroupId group, const std::vector<GroupId>& serving) {
  if (serving.empty()) return limit;
  const double part =
      static_cast<double>(absl::c_count(serving, group)) / static_cast<double>(serving.size());
  const double mean = static_cast<double>(limit) * part;
  const double margin = 3 * std::sqrt(mean * (1 - part)) + 2;
  return static_cast<size_t>(std::min(static_cast<double>(limit), mean + margin));
}

}  // namespace

std::set<GroupId> ObjectLister::GroupsOfMissing() const {
  const std::vector<GroupId> serving = metadata_.routing().ServingGroups();
  ShardSet listed(static_cast<uint32_t>(serving.size()));
  for (const Page& page : pages_) {
    listed.AddAll(page.shards);
  }
  std::set<GroupId> groups;
  for (uint32_t shard = 0; shard < serving.size(); ++shard) {
    if (!listed.Contains(ShardId(shard)) && serving[shard] != GroupId(0)) {
      groups.insert(serving[shard]);
    }
  }
  return groups;
}

absl::Status ObjectLister::Fetch(GroupId group, uint32_t shard_count, size_t limit) {
  v1::ListObjectsRequest request;
  request.set_prefix(prefix_);
  request.set_start_after(last_key_);
  request.set_delimiter(delimiter_);
  if (as_of_.has_value()) *request.mutable_as_of() = *as_of_;
  request.set_limit(static_cast<uint32_t>(std::min(limit, kListPageMax)));
  auto answer = metadata_.Ask<v1::ListObjectsResponse>(group, request, control_);
  if (ReasonOf(answer.status()) == v1::REASON_UNKNOWN_GROUP) {
    return absl::OkStatus();  // it left; its shards are elsewhere
  }
  RETURN_IF_ERROR(answer.status());
  const auto wrong = [group](absl::string_view what) {
    return absl::InternalError(absl::StrCat("group ", group.value(), " listed ", what));
  };
  const size_t set_bytes = ShardSet(shard_count).bytes().size();
  if (answer->shards().empty()) {
    answer->set_shards(std::string(set_bytes, '\xff'));
  } else if (answer->shards().size() != set_bytes) {
    return wrong("shards of another cluster");
  }
  Page page{group, ShardSet(std::move(*answer->mutable_shards())), {}, answer->more()};
  for (v1::ObjectInfo& object : *answer->mutable_objects()) {
    const std::string& before = page.objects.empty() ? last_key_ : page.objects.back().key();
    if (object.key() <= before || !absl::StartsWith(object.key(), prefix_)) {
      return wrong("a key out of order");
    }
    page.objects.push_back(std::move(object));
  }
  if (page.more && page.objects.empty()) {
    return wrong("an empty page before the last one");
  }
  std::erase_if(pages_, [&](const Page& old) {
    return old.group == group && page.shards.ContainsAll(old.shards);
  });
  pages_.push_back(std::move(page));
  return absl::OkStatus();
}

absl::Status ObjectLister::FetchOfFork(size_t limit) {
  const ListOptions options{prefix_, last_key_, delimiter_, limit, control_.cancel};
  ASSIGN_OR_RETURN(ListResult page, ListFork(metadata_, *fork_, options, /*versions=*/false));
  pages_.assign(1, {GroupId(), ShardSet(0), {}, page.more});
  absl::c_move(page.objects, std::back_inserter(pages_.front().objects));
  complete_ = true;
  return absl::OkStatus();
}

absl::Status ObjectLister::Complete(size_t limit) {
  RETURN_IF_ERROR(ValidatePrefix(prefix_));
  RetryLoop loop(metadata_.environment(), control_.limits.value_or(metadata_.limits()),
                 control_.cancel);
  while (true) {
    ASSIGN_OR_RETURN(const ShardConfig config, metadata_.routing().Configuration());
    const uint32_t shard_count = static_cast<uint32_t>(config.owners.size());
    const std::set<GroupId> asked = GroupsOfMissing();
    // Most listings end after one page, so at first each group supplies only its share.
    const std::vector<GroupId> serving = pages_.empty() && asked.size() > 1
                                             ? metadata_.routing().ServingGroups()
                                             : std::vector<GroupId>();
    for (const GroupId group : asked) {
      RETURN_IF_ERROR(
          Fetch(group, shard_count, ShareOfPage(std::min(limit, kListPageMax), group, serving)));
    }
    complete_ = GroupsOfMissing().empty();
    // A shard may have come to its owner since, or still be with whoever had it before.
    for (const GroupMembers& group : config.groups) {
      if (!complete_ && !asked.contains(group.group)) {
        RETURN_IF_ERROR(Fetch(group.group, shard_count, limit));
        complete_ = GroupsOfMissing().empty();
        if (complete_) {  // what was known of who serves what is old
          metadata_.routing().Refresh(config.version).IgnoreError();
        }
      }
    }
    if (complete_) {
      return absl::OkStatus();
    }
    const absl::Status moving =
        NotReadyError("a shard is migrating to another group", absl::ZeroDuration());
    if (!loop.Again(moving)) {
      return control_.cancel != nullptr && control_.cancel->cancelled()
                 ? absl::CancelledError("cancelled")
                 : loop.Explain(moving);
    }
    metadata_.routing().Refresh(config.version).IgnoreError();
  }
}

bool ObjectLister::MayHaveMore() const {
  return !complete_ || std::any_of(pages_.begin(), pages_.end(), [this](const Page& page) {
    return page.more || (!page.objects.empty() && page.objects.back().key() > last_key_);
  });
}

absl::StatusOr<std::vector<v1::ObjectInfo>> ObjectLister::Take(size_t limit, bool fills) {
  CHECK_GE(limit, 1u);
  std::vector<v1::ObjectInfo> objects;
  while (objects.size() < limit) {
    if (!complete_) {
      if (!fills && !objects.empty()) break;
      const size_t wanted = limit - objects.size();
      const absl::Status status = fork_.has_value() ? absl::OkStatus() : Complete(wanted);
      if (IsInherited(status) && !as_of_.has_value()) fork_ = DetailOf(status)->fork();
      RETURN_IF_ERROR(fork_.has_value() ? FetchOfFork(wanted) : status);
    }
    auto first = pages_.end();
    for (auto page = pages_.begin(); page != pages_.end(); ++page) {
      // Of two pages with the same key, as when its shard moved between them, the later one.
      if (!page->objects.empty() &&
          (first == pages_.end() || page->objects.front().key() <= first->objects.front().key())) {
        first = page;
      }
    }
    if (first == pages_.end()) {
      break;
    }
    v1::ObjectInfo object = std::move(first->objects.front());
    first->objects.pop_front();
    if (first->objects.empty() && first->more) {
      pages_.erase(first);
      complete_ = false;
    }
    if (object.key() > last_key_) {
      last_key_ = object.key();
      objects.push_back(std::move(object));
    }
  }
  return objects;
}

}  // namespace ballast::client
