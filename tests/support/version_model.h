// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/rng.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::testing {

// Random commands for the keys of one bucket in one shard, and what they must do: each key is a plain list.
// One command at a time is in flight. Its wall clock is often a year ahead, which must unlock nothing.
class VersionModel {
 public:
  using Command = v1::master_log::Command;

  // Without shard and request. `real_ms` is true time, which group time never outruns.
  Command Next(Rng& rng, const std::string& key, uint64_t real_ms) {
    namespace mlog = v1::master_log;
    key_ = key;
    sent_ms_ = real_ms;
    wall_ms_ = kEpochMs + real_ms + (rng.OneIn(2) ? kYearMs : 0);
    const std::vector<Entry>& entries = keys_[key];
    Command command;
    const uint64_t choice = rng.Below(20);
    if (choice == 0 || (revision_ == 0 && choice < 6)) {
      mlog::BucketRules& rules = *command.mutable_set_bucket_rules();
      rules.set_bucket(key.substr(0, key.find('/')));
      rules.set_revision(++revision_);
      rules.set_versioning(rng.OneIn(3) ? mlog::VERSIONING_SUSPENDED : mlog::VERSIONING_ENABLED);
      rules.set_object_lock(rules.versioning() == mlog::VERSIONING_ENABLED);
    } else if (choice < 8) {
      Command::PutInline& put = *command.mutable_put_inline();
      put.set_key(key);
      put.set_value(absl::StrCat("v", ++values_));
      put.set_crc32c(ComputeCrc32c(put.value()).value);
      put.set_modified_unix_ms(wall_ms_);
      if (enabled_ && rng.OneIn(2)) AddRetention(rng, command);
    } else if (choice < 10 && enabled_ && !entries.empty() && !entries.back().value.empty() &&
               entries.back().until_unix_ms == 0) {
      command.mutable_set_object_lock()->set_key(key);
      command.set_wall_unix_ms(wall_ms_);
      AddRetention(rng, command);
    } else {
      command.mutable_delete_object()->set_key(key);
      command.mutable_delete_object()->set_mark_missing(true);
      command.set_wall_unix_ms(wall_ms_);
      if (choice >= 12 && !entries.empty()) {
        command.mutable_version()->set_version_id(entries[rng.Below(entries.size())].id);
      }
    }
    return command;
  }

  // Takes the outcome of the latest command. Returns the rule that it breaks, if any.
  std::string Check(const Command& command, const v1::master_log::Result& result,
                    uint64_t real_ms) {
    std::vector<Entry>& entries = keys_[key_];
    if (command.has_set_bucket_rules()) {
      versioned_ = true;
      enabled_ = command.set_bucket_rules().object_lock();
      return result.code() == 0 ? "" : "rules were refused";
    }
    if (command.has_set_object_lock()) {
      Retain(command, entries.back());
      return result.code() == 0 ? "" : "a retention was refused";
    }
    const bool names_id = command.version().has_version_id();
    const auto victim = std::find_if(entries.begin(), entries.end(), [&](const Entry& entry) {
      return names_id ? entry.id == command.version().version_id() : !enabled_ && entry.id == 0;
    });
    if (result.reason() == v1::REASON_OBJECT_LOCKED) {
      ++refusals_;
      return victim != entries.end() && victim->until_unix_ms != 0 ? ""
                                                                   : "an unlocked version was kept";
    }
    const bool missing = command.has_delete_object() && !versioned_ && entries.empty();
    if ((result.code() != 0) != missing) return "unexpected result " + result.ShortDebugString();
    if (victim != entries.end()) {
      if (wall_ms_ < victim->until_unix_ms || real_ms + 1 < victim->until_real_ms) {
        return "a version was destroyed during its retention";
      }
      expiries_ += victim->until_unix_ms != 0;
      entries.erase(victim);
    }
    if (names_id || (command.has_delete_object() && !versioned_)) return "";
    if ((result.version_id() != 0) != enabled_ || (enabled_ && result.version_id() <= last_id_)) {
      return "a new entry has a wrong id";
    }
    last_id_ = std::max(last_id_, result.version_id());
    entries.push_back({result.version_id(), command.put_inline().value()});
    Retain(command, entries.back());
    return "";
  }

  // Empty if the shard holds exactly the model's entries, and counts them correctly.
  std::string Compare(const master::Shard& shard) const {
    master::TableUsage wanted;
    for (const auto& [key, entries] : keys_) {
      std::string expected;
      for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
        absl::StrAppend(&expected, " ", entry->id, "=", entry->value, "@", entry->until_unix_ms,
                        entry == entries.rbegin() ? "*" : "");
        ++wanted.records;
        wanted.markers += entry->value.empty();
        wanted.bytes += entry->value.size();
      }
      std::string found;
      const auto add = [&found](const master::ObjectRecord& entry) {
        absl::StrAppend(&found, " ", entry.version_id(), "=", entry.inline_data(), "@",
                        entry.lock().until_unix_ms, entry.noncurrent_unix_ms() == 0 ? "*" : "");
        return true;
      };
      const master::ObjectRecord* const object = shard.objects().Find(key);
      if (object != nullptr) add(*object);
      shard.versions().CountLeading(key, SIZE_MAX, add);
      if (found != expected ||
          (object != nullptr) != (!entries.empty() && !entries.back().value.empty())) {
        return absl::StrCat(key, " has", found, " instead of", expected);
      }
    }
    const std::string bucket = key_.substr(0, key_.find('/'));
    const master::TableUsage a = shard.objects().UsageOf(bucket);
    const master::TableUsage b = shard.versions().records().UsageOf(bucket);
    const bool counted = a.records + b.records == wanted.records && b.markers == wanted.markers &&
                         a.bytes + b.bytes == wanted.bytes;
    return counted ? "" : "the usage of " + bucket + " is wrong";
  }

  uint64_t refusals() const { return refusals_; }
  uint64_t expiries() const { return expiries_; }

 private:
  static constexpr uint64_t kEpochMs = 1'800'000'000'000;
  static constexpr uint64_t kYearMs = uint64_t{365} * 24 * 3600 * 1000;

  struct Entry {
    uint64_t id = 0;
    std::string value;  // empty: a delete marker
    uint64_t until_unix_ms = 0;
    uint64_t until_real_ms = 0;
  };

  void AddRetention(Rng& rng, Command& command) const {
    command.mutable_version()->set_retention_mode(v1::master_log::RETENTION_MODE_COMPLIANCE);
    command.mutable_version()->set_retain_until_unix_ms(wall_ms_ + rng.Between(1, 4000));
  }
  void Retain(const Command& command, Entry& entry) const {
    if (!command.version().has_retention_mode()) return;
    entry.until_unix_ms = command.version().retain_until_unix_ms();
    entry.until_real_ms = sent_ms_ + (entry.until_unix_ms - wall_ms_);
  }

  std::map<std::string, std::vector<Entry>> keys_;  // oldest first
  bool versioned_ = false;
  bool enabled_ = false;
  uint64_t revision_ = 0;
  uint64_t values_ = 0;
  uint64_t last_id_ = 0;
  uint64_t refusals_ = 0;
  uint64_t expiries_ = 0;
  // Of the command in flight.
  std::string key_;
  uint64_t sent_ms_ = 0;
  uint64_t wall_ms_ = 0;
};

}  // namespace ballast::testing
