// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/recovery/catalog.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"

namespace ballast::recovery {
namespace {

constexpr uint64_t kInventoryAgeMs = 86'400'000;
constexpr uint64_t kIdleInventoryAgeMs =
    30 * kInventoryAgeMs;  // nothing else replaces a damaged file
constexpr uint64_t kRetiredMs = 7 * kInventoryAgeMs;
constexpr int kRetiredMax = 2000;
constexpr uint64_t kJournalFilesBase = 2000;
constexpr uint64_t kJournalFilesPerPage = 10;
constexpr uint64_t kJournalBytesBase = MiB(4);
constexpr uint64_t kJournalBytesPerPage = KiB(4);  // a restore holds the journal in memory

KeyState::Entries::iterator FindNullVersion(KeyState::Entries& entries) {
  return absl::c_find_if(entries, [](const auto& one) { return one.second.version_id() == 0; });
}

void MoveEntry(KeyState::Entries& from, KeyState::Entries::iterator entry, KeyState::Entries& to) {
  if (entry == from.end()) return;
  to[entry->first] = std::move(entry->second);
  from.erase(entry);
}

}  // namespace

std::set<std::string> GenerationsIn(const FileSizes& files) {
  std::set<std::string> generations;
  for (const auto& file : files) {
    absl::string_view name = file.first;
    if (absl::ConsumePrefix(&name, kDescriptions) && IsGeneration(std::string(name))) {
      generations.emplace(name);
    }
  }
  return generations;
}

std::vector<std::string> JournalOf(const BucketCopy& copy, const FileSizes& files) {
  const std::string prefix = TargetPrefix(copy.target());
  std::vector<std::string> names;
  for (auto file = files.lower_bound(RoundPrefix(copy.target(), copy.inventory().round()));
       file != files.end() && file->first.starts_with(prefix); ++file) {
    if (IsJournalName(file->first)) names.push_back(file->first);
  }
  return names;
}

bool HasAllFiles(const BucketCopy& copy, const FileSizes& files) {
  for (uint64_t page = 0; page < copy.inventory().pages(); ++page) {
    if (!files.contains(InventoryName(copy.target(), copy.inventory().round(), page))) return false;
  }
  std::vector<std::string> counted = JournalOf(copy, files);
  std::erase_if(counted, [&](const std::string& name) { return name > copy.journal_last(); });
  return copy.has_inventory() && counted.size() >= copy.journal_files();
}

bool NeedsInventory(const BucketCopy& copy, const FileSizes& files, bool expires,
                    uint64_t unix_ms) {
  if (copy.stale()) return true;
  const std::vector<std::string> journal = JournalOf(copy, files);
  uint64_t bytes = 0;
  for (const std::string& name : journal) bytes += files.at(name);
  const uint64_t pages = copy.inventory().pages();
  return journal.size() > kJournalFilesBase + kJournalFilesPerPage * pages ||
         bytes > kJournalBytesBase + kJournalBytesPerPage * pages ||
         unix_ms > copy.inventory().round() +
                       (expires || !journal.empty() ? kInventoryAgeMs : kIdleInventoryAgeMs);
}

void RetireCopies(const Catalog& previous, uint64_t unix_ms, Catalog& current) {
  std::set<uint64_t> targets;
  for (const BucketCopy& copy : current.copies()) targets.insert(copy.target());
  for (const auto* copies : {&previous.retired(), &previous.copies()}) {
    for (BucketCopy copy : *copies) {
      if (copy.retired_unix_ms() == 0) copy.set_retired_unix_ms(unix_ms);
      if (!targets.contains(copy.target()) && unix_ms < copy.retired_unix_ms() + kRetiredMs &&
          current.retired_size() < kRetiredMax) {
        *current.add_retired() = std::move(copy);
      }
    }
  }
}

std::vector<std::string> UnusedFiles(const Catalog& previous, const Catalog& current,
                                     const FileSizes& files) {
  std::map<std::string, std::string> first_used;  // by TargetPrefix
  for (const auto* copies : {&previous.copies(), &current.copies(), &current.retired()}) {
    for (const BucketCopy& copy : *copies) {
      first_used.emplace(TargetPrefix(copy.target()),
                         RoundPrefix(copy.target(), copy.inventory().round()));
    }
  }
  std::vector<std::string> unused;
  for (const auto& [name, size] : files) {
    if (!name.starts_with(kTargets)) continue;
    const auto first = first_used.find(name.substr(0, name.rfind('/') + 1));
    if (first == first_used.end() || name < first->second) unused.push_back(name);
  }
  return unused;
}

void KeyState::Add(const v1::ObjectInfo& entry) {
  if (entry.version_id() == 0) {
    const auto other = FindNullVersion(live);
    if (other != live.end() && other->first > entry.generation()) {
      replaced[entry.generation()] = entry;
      return;
    }
    MoveEntry(live, other, replaced);
  }
  deleted.erase(entry.generation());
  live[entry.generation()] = entry;
}

void KeyState::Apply(const v1::PendingKey& change) {
  for (const v1::PendingKey::Entry& entry : change.entries()) Add(entry.object());
  for (const v1::PendingKey::Removal& removal : change.removals()) {
    MoveEntry(live, live.find(removal.generation()), deleted);
  }
  // The clock of another endpoint may have put the deletion after a later write.
  const auto object = FindNullVersion(live);
  if (change.deleted_unix_ms() != 0 && object != live.end() &&
      object->second.modified_unix_ms() <= change.deleted_unix_ms()) {
    MoveEntry(live, object, deleted);
  }
}

}  // namespace ballast::recovery
