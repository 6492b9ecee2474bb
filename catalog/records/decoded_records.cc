// SPDX-License-Identifier: Apache-2.0
#include "catalog/records/decoded_records.h"

#include <deque>
#include <tuple>
#include <utility>

#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/env/clock.h"
#include "common/env/memory_budget.h"
#include "common/types/objects/key.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kDecodedLifetime = absl::Minutes(1);
// A directory may take this part of the size of the metadata cache: about 5,000 users at most.
constexpr uint64_t kCachesPerDecodedDirectory = 16;

// A restored store can use a generation again, so the generation alone does not identify a text.
using RecordVersion = std::tuple<uint64_t, uint64_t, uint64_t, uint32_t, bool>;

RecordVersion VersionOfRecord(const v1::ObjectInfo& object) {
  return {object.generation(), object.modified_unix_ms(), object.size_bytes(), object.crc32c(),
          object.is_inline()};
}

}  // namespace

struct DecodedRecords::Entry {
  std::string name;
  RecordVersion version;
  SteadyTime expires;
  uint64_t bytes = 0;  // an estimate for the value
  Shared value = nullptr;
};

struct DecodedRecords::Listing {
  std::string cluster_id;
  std::vector<std::shared_ptr<const Entry>> entries = {};  // by name
  uint64_t bytes = 0;                                      // the sum of entries[i]->bytes
};

DecodedRecords::DecodedRecords(absl::string_view directory)
    : directory_(directory), last_(std::make_shared<Listing>()) {}

absl::Status DecodedRecords::ForEachShared(
    Client& client, Filter wanted, Cancellation* cancel,
    absl::FunctionRef<Shared(const std::string&, const Records::Record&)> decode,
    absl::FunctionRef<void(const std::string&, const void*)> visit) {
  const SteadyTime now = RealClock().SteadyNow();
  const uint64_t bytes_max =
      ProcessMemoryBudget().metadata_cache_bytes / kCachesPerDecodedDirectory;
  const auto next = std::make_shared<Listing>(client.cluster().cluster_id());
  absl::ReleasableMutexLock lock(&mu_);
  const std::shared_ptr<const Listing> last = last_;
  lock.Release();
  auto known = last->cluster_id == next->cluster_id ? last->entries.begin() : last->entries.end();

  const auto keep = [&](std::shared_ptr<const Entry> entry) {
    if (next->bytes + entry->bytes > bytes_max) return;
    next->bytes += entry->bytes;
    next->entries.push_back(std::move(entry));
  };
  // Listed but not visited yet, and whether each is wanted. An entry without a value is being read.
  std::deque<std::pair<std::shared_ptr<const Entry>, bool>> listed;
  const auto visit_known = [&](const std::string* end) {
    for (; !listed.empty() && (end == nullptr || listed.front().first->name < *end);
         listed.pop_front()) {
      auto& [entry, is_wanted] = listed.front();
      if (entry->value == nullptr) continue;  // removed meanwhile
      if (is_wanted) visit(entry->name, entry->value.get());
      keep(std::move(entry));
    }
  };
  const size_t prefix_bytes =
      directory_.empty() ? 0 : kReservedPrefix.size() + directory_.size() + 1;
  const auto reads = [&](const v1::ObjectInfo& object) {
    const absl::string_view name = absl::string_view(object.key()).substr(prefix_bytes);
    const RecordVersion version = VersionOfRecord(object);
    const bool is_wanted = wanted(object);
    while (known != last->entries.end() && (*known)->name < name) ++known;
    if (known != last->entries.end() && (*known)->name == name && (*known)->version == version &&
        now < (*known)->expires) {
      listed.emplace_back(*known, is_wanted);
      return false;
    }
    if (!is_wanted) return false;
    listed.emplace_back(std::make_shared<Entry>(std::string(name), version, now + kDecodedLifetime),
                        true);
    return true;
  };
  const auto add = [&](const std::string& name, Records::Record&& record) {
    visit_known(&name);
    const auto entry = std::make_shared<Entry>(*listed.front().first);
    listed.pop_front();
    entry->value = decode(name, record);
    entry->bytes = KiB(1) + 4 * record.text.size();
    visit(name, entry->value.get());
    const auto& [generation, modified, size, checksum, is_inline] = entry->version;
    if (is_inline && generation == record.generation && record.unreadable.ok()) keep(entry);
  };
  const Records records = directory_.empty() ? Records(client) : Records(client, directory_);
  RETURN_IF_ERROR(records.ForEach(reads, cancel, add));
  visit_known(nullptr);
  const absl::MutexLock relock(&mu_);
  last_ = next;
  return absl::OkStatus();
}

}  // namespace ballast::client
