// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "protos/replication.pb.h"
#include "replication/core/key_delivery.h"
#include "replication/core/key_stores.h"
#include "tests/unit/replication/fake_remote.h"

namespace ballast::replication {

inline constexpr char kSourceId[] = "aaaaaaaaaaaaaaaa";
inline constexpr char kRemoteId[] = "bbbbbbbbbbbbbbbb";
inline constexpr uint64_t kTarget = 7;

// One key of a source, with the bookkeeping that replication.proto describes. A copy of it is a backup.
struct FakeSource {
  // Returns the generation. The content is a number, which becomes the ETag.
  uint64_t Put(uint32_t content, uint64_t now_ms) {
    if (!versioned) entries.clear();
    if (!entries.empty()) entries.back().set_noncurrent_unix_ms(now_ms);
    v1::ObjectInfo& entry = entries.emplace_back();
    entry.set_generation(++last_generation);
    entry.set_version_id(versioned ? last_generation : 0);
    entry.set_modified_unix_ms(now_ms);
    entry.set_crc32c(content);
    deleted_unix_ms = 0;
    return last_generation;
  }

  uint64_t Delete(uint64_t now_ms) {
    if (versioned) {
      Put(0, now_ms);
      entries.back().set_is_delete_marker(true);
    } else if (!entries.empty()) {
      entries.clear();
      deleted_unix_ms = now_ms;
    }
    return last_generation;
  }

  void Remove(uint64_t generation) {
    const auto entry = Find(generation);
    v1::PendingKey::Removal& removal = removals.emplace_back();
    removal.set_generation(generation);
    removal.set_is_delete_marker(entry->is_delete_marker());
    removal.set_modified_unix_ms(entry->modified_unix_ms());
    if (!entry->receipts().empty())
      removal.set_remote_version_id(entry->receipts(0).remote_version_id());
    entries.erase(entry);
    if (!entries.empty()) entries.back().set_noncurrent_unix_ms(0);
  }

  std::vector<v1::ObjectInfo>::iterator Find(uint64_t generation) {
    return absl::c_find_if(entries,
                           [&](const auto& one) { return one.generation() == generation; });
  }

  v1::PendingKey Pending() const {
    v1::PendingKey key;
    for (const v1::ObjectInfo& entry : entries) {
      if (!entry.receipts().empty() && !retagged.contains(entry.generation())) continue;
      v1::PendingKey::Entry& pending = *key.add_entries();
      *pending.mutable_object() = entry;
      pending.set_only_attributes(!entry.receipts().empty());
    }
    key.mutable_removals()->Add(removals.begin(), removals.end());
    key.set_deleted_unix_ms(deleted_unix_ms);
    key.set_token(absl::StrCat(last_generation, " ", deleted_unix_ms));
    return key;
  }

  bool IsPending() const {
    return !Pending().entries().empty() || !removals.empty() || deleted_unix_ms != 0;
  }

  void Acknowledge(const v1::AcknowledgePendingKeysRequest::Key& done) {
    for (const auto& delivery : done.deliveries()) {
      retagged.erase(delivery.generation());
      for (v1::PendingKey::Removal& removal : removals) {
        if (removal.generation() != delivery.generation()) continue;
        removal.set_remote_version_id(delivery.remote_version_id());
      }
      const auto entry = Find(delivery.generation());
      if (entry == entries.end()) continue;
      entry->clear_receipts();
      v1::Receipt& receipt = *entry->add_receipts();
      receipt.set_target(kTarget);
      receipt.set_remote_version_id(delivery.remote_version_id());
      receipt.set_skipped(delivery.skipped());
    }
    std::erase_if(removals, [&](const auto& one) {
      return absl::c_linear_search(done.removals(), one.generation());
    });
    if (done.error().empty() && done.token() == Pending().token()) deleted_unix_ms = 0;
  }

  bool versioned = true;
  std::vector<v1::ObjectInfo> entries = {};
  std::vector<v1::PendingKey::Removal> removals = {};
  std::set<uint64_t> retagged = {};
  uint64_t deleted_unix_ms = 0;
  uint64_t last_generation = 0;
};

// The parameter says whether the destination is a Ballast. Histories are written as "1 2 x": two versions with this
// content, and a marker.
class KeyFixture : public testing::TestWithParam<bool> {
 protected:
  KeyFixture() {
    remote_.is_ballast = GetParam();
    remote_.source = [this] { return source_.entries; };
    rules_ = {.target = kTarget, .source_id = kSourceId, .remote_id = GetParam() ? kRemoteId : ""};
    rules_.describe = [this](const v1::ObjectInfo& object) {
      SourceVersion version{.etag = absl::StrCat(object.crc32c()), .keeps_etag = true};
      if (adjust_ != nullptr) adjust_(object.crc32c(), version);
      return version;
    };
  }

  uint64_t Put(uint32_t content) { return source_.Put(content, ++now_ms_); }
  uint64_t Delete() { return source_.Delete(++now_ms_); }

  KeyOutcome Attempt(const v1::PendingKey& key) {
    rules_.remote_versioned = remote_.versioned;
    return DeliverKey(key, rules_, remote_);
  }
  KeyOutcome Attempt() { return Attempt(source_.Pending()); }
  absl::Status Deliver() {
    const KeyOutcome outcome = Attempt();
    source_.Acknowledge(outcome.acknowledgement);
    return outcome.error;
  }
  void Settle() {
    ASSERT_EQ(Deliver(), absl::OkStatus());
    ASSERT_FALSE(source_.IsPending());
  }

  std::string SourceHistory() const {
    return absl::StrJoin(source_.entries, " ", [](std::string* out, const v1::ObjectInfo& one) {
      absl::StrAppend(out, one.is_delete_marker() ? "x" : absl::StrCat(one.crc32c()));
    });
  }
  std::string RemoteHistory() const {
    return absl::StrJoin(remote_.entries, " ", [](std::string* out, const RemoteEntry& one) {
      absl::StrAppend(out, one.is_marker ? "x" : one.etag);
    });
  }

  FakeSource source_;
  FakeRemote remote_;
  KeyRules rules_;
  std::function<void(uint32_t content, SourceVersion&)> adjust_;
  uint64_t now_ms_ = 1000;
};

}  // namespace ballast::replication
