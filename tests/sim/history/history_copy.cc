// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <iostream>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/types/objects/buckets.h"
#include "replication/core/key_delivery.h"
#include "services/master/metadata/events/event_calls.h"
#include "tests/sim/history/history_world.h"
#include "tests/sim/seeds.h"

// The worker, and the rules about the copy.

namespace ballast::testing {
namespace {

using replication::FakeRemote;
using replication::RemoteEntry;

uint64_t TagOf(const v1::ObjectInfo& object) {
  uint64_t tag = 0;
  return !object.metadata().empty() && absl::SimpleAtoi(object.metadata(0).value(), &tag) ? tag : 0;
}

}  // namespace

FakeRemote& HistoryWorld::RemoteOf(const std::string& key) {
  FakeRemote& remote = remotes_[key];
  remote.is_ballast = to_ballast_;
  remote.source = [this, key] { return EntriesOf(key); };
  return remote;
}

bool HistoryWorld::IsInCopy(const std::string& key, uint64_t generation) {
  return absl::c_any_of(RemoteOf(key).entries, [generation](const RemoteEntry& entry) {
    return entry.origin.has_value() && entry.origin->generation == generation;
  });
}

void HistoryWorld::Acknowledge(const v1::AcknowledgePendingKeysRequest& request) {
  for (const auto& command :
       master::PlanAcknowledgement(groups_.machine(false), request, unix_ms())) {
    Propose(command);
  }
}

void HistoryWorld::Deliver(const std::string& bucket, bool with_faults) {
  v1::FetchPendingKeysRequest request;
  request.set_target(model_.buckets[bucket].target);
  request.set_limit(static_cast<uint32_t>(rng_.Between(2, 8)));
  v1::FetchPendingKeysResponse fetched;
  master::ReadPendingKeys(AnyMember(), request, unix_ms(), fetched);
  replication::KeyRules rules{.target = request.target(),
                              .source_id = "aaaaaaaaaaaaaaaa",
                              .remote_id = to_ballast_ ? "bbbbbbbbbbbbbbbb" : "",
                              .remote_versioned = true,
                              .permanent_deletes = permanent_deletes_};
  rules.describe = [](const v1::ObjectInfo& object) {
    return replication::SourceVersion{.size_bytes = object.size_bytes(),
                                      .etag = absl::StrCat(object.crc32c()),
                                      .keeps_etag = true};
  };
  v1::AcknowledgePendingKeysRequest done;
  done.set_target(request.target());
  for (const v1::PendingKey& key : fetched.keys()) {
    FakeRemote& remote = RemoteOf(key.key());
    remote.fault = [this, with_faults] {
      if (with_faults && rng_.OneIn(3)) Change();
      if (!with_faults || !rng_.OneIn(10)) return FakeRemote::Fault::kNone;
      return rng_.OneIn(2) ? FakeRemote::Fault::kRequestLost : FakeRemote::Fault::kResponseLost;
    };
    const auto& outcome = *done.add_keys() = DeliverKey(key, rules, remote).acknowledgement;
    if (SimLogs()) {
      std::cerr << groups_.now_ms << " fetched " << key.ShortDebugString() << "\n  done "
                << outcome.ShortDebugString() << "\n  copy";
      for (const RemoteEntry& entry : remote.entries)
        std::cerr << " " << entry.version_id << (entry.is_marker ? "x" : "");
      std::cerr << "\n";
    }
    for (const v1::PendingKey::Entry& entry : key.entries()) {
      const uint64_t generation = entry.object().generation();
      if (absl::c_any_of(outcome.deliveries(),
                         [&](const auto& one) { return one.generation() == generation; })) {
        remote_tags_[{key.key(), generation}] = TagOf(entry.object());
      }
    }
  }
  if (with_faults && rng_.OneIn(3)) Change();
  if (with_faults && rng_.OneIn(4)) {
    if (rng_.OneIn(2)) late_.push_back(std::move(done));
    return;
  }
  Acknowledge(done);
  if (!rng_.OneIn(3)) return;
  for (const auto& late : std::exchange(late_, {})) Acknowledge(late);
}

std::optional<uint64_t> HistoryWorld::CompleteUpTo(const std::string& bucket) {
  v1::GetReplicationBacklogRequest request;
  request.add_targets(model_.buckets[bucket].target);
  v1::GetReplicationBacklogResponse response;
  master::ReadReplicationBacklog(AnyMember(), request, response);
  if (response.backlogs().empty() || response.backlogs(0).first_copy()) return std::nullopt;
  const auto& backlog = response.backlogs(0);
  if (backlog.keys() == 0 && backlog.bytes() != 0) Fail("the backlog counts its bytes", bucket);
  return backlog.keys() == 0 ? unix_ms() : backlog.oldest_unix_ms() - 1;
}

void HistoryWorld::CheckCopy(const std::string& bucket) {
  const uint64_t complete_ms = CompleteUpTo(bucket).value_or(0);
  for (const auto& [key, model] : model_.keys) {
    if (BucketOfKey(key) != bucket) continue;
    const std::vector<RemoteEntry>& remote = RemoteOf(key).entries;
    std::set<uint64_t> seen;
    std::string copied;
    for (const RemoteEntry& entry : remote) {
      const uint64_t generation = entry.origin.has_value() ? entry.origin->generation : 0;
      // A restored source may have an undelivered version that it had deleted since.
      const bool is_late = restored_unix_ms_ == 0 && !seen.empty() && generation < *seen.rbegin();
      if (generation != 0 && (is_late || !seen.insert(generation).second))
        Fail("versions arrive once and in order", key);
      if (model.kept_in_copy.contains(generation) || model.maybe_in_copy.contains(generation))
        continue;
      absl::StrAppend(&copied, entry.is_marker ? "x" : entry.etag, " ");
    }
    // A restored source repeats changes, and has forgotten others that the copy keeps.
    if (restored_unix_ms_ != 0) {
      const bool is_written = !model.entries.empty() && model.entries.back().content != 0 &&
                              model.entries.back().unix_ms > restored_unix_ms_;
      if (is_written && model.entries.back().unix_ms <= complete_ms &&
          !IsInCopy(key, model.entries.back().generation)) {
        Fail("the copy is complete up to T", key + " lacks a version from after the restore");
      }
      continue;
    }
    for (const uint64_t generation : model.kept_in_copy) {
      if (!IsInCopy(key, generation)) Fail("only recorded deletions are sent", key);
    }
    std::string expected;
    for (const Entry& entry : model.entries) {
      absl::StrAppend(&expected, entry.content == 0 ? "x" : absl::StrCat(entry.content), " ");
      if (entry.content == 0 || entry.unix_ms > complete_ms) continue;
      if (!IsInCopy(key, entry.generation))
        Fail("the copy is complete up to T", key + " lacks a version");
      if (entry.tag <= complete_ms && remote_tags_[{key, entry.generation}] != entry.tag) {
        Fail("the copy is complete up to T", key + " has old tags");
      }
    }
    if (complete_ms == 0 || model.changed_unix_ms > complete_ms) continue;
    if (bucket == "u")
      copied = remote.empty() || remote.back().is_marker ? "" : remote.back().etag + " ";
    if (copied != expected)
      Fail("the copy is complete up to T", absl::StrCat(key, ": ", copied, "not ", expected));
  }
}

}  // namespace ballast::testing
