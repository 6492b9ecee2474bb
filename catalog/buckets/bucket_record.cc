// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "catalog/buckets/bucket.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/documents/setting_table.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/errors.h"
#include "catalog/records/decoded_records.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "catalog/records/storage.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/memory_budget.h"
#include "common/env/semaphore.h"
#include "common/types/objects/forks.h"
#include "common/types/objects/key.h"

namespace ballast::s3 {

// The stored form of a bucket (catalog/README.md).

namespace {

using nlohmann::json;

// An attribute, like kPlainBucketEntry: "CREATED_UNIX_MS OWNER". The bucket has no other setting of access.
constexpr char kBucketSummaryEntry[] = "bucket-summary";
constexpr size_t kSummaryOwnerBytesMax = 256;

json ToJson(const Bucket& bucket) {
  json record = {{"closing", bucket.state == Bucket::State::kClosing},
                 {"deleted", bucket.state == Bucket::State::kDeleted}};
  for (const setting::Row& row : setting::Rows()) {
    for (const setting::Field& field : row.fields) record[field.name] = field.Read(bucket);
  }
  return record;
}

constexpr size_t kLargeRecordBytes = KiB(32);
constexpr uint64_t kUsableBytesPerTurn = MiB(128);
constexpr absl::Duration kTurnWaitMax = absl::Seconds(50);

struct LargeBuckets {
  std::atomic<bool> any = false;  // spares most stores the lock
  std::mutex mu;
  std::set<std::string> names;
  Semaphore turns{static_cast<unsigned>(
      std::clamp<uint64_t>(ProcessMemoryBudget().usable_bytes / kUsableBytesPerTurn, 2, 1024))};
};

LargeBuckets& LargeBucketsOfProcess() {
  static auto* const buckets = new LargeBuckets;
  return *buckets;
}

bool IsLargeBucket(const std::string& name) {
  LargeBuckets& large = LargeBucketsOfProcess();
  if (!large.any) return false;
  const std::lock_guard<std::mutex> lock(large.mu);
  return large.names.contains(name);
}

}  // namespace

client::MetadataPairs BucketAttributes(const Bucket& bucket) {
  client::MetadataPairs attributes;
  if (!bucket.view.empty() || bucket.state == Bucket::State::kDeleted || !bucket.policy.empty()) {
    return attributes;
  }
  if (bucket.lifecycle.empty() && bucket.replication.empty() && bucket.snapshots.empty() &&
      !bucket.rules_pending) {
    attributes.emplace_back(kPlainBucketEntry, "1");
  }
  if (bucket.acl.empty() && !bucket.public_read && bucket.ownership.empty() &&
      bucket.public_access_block.empty() && bucket.namesakes.empty() && !bucket.promoted &&
      client::IsOneLine(bucket.owner, kSummaryOwnerBytesMax)) {
    attributes.emplace_back(kBucketSummaryEntry,
                            absl::StrCat(bucket.created_unix_ms, " ", bucket.owner));
  }
  return attributes;
}

// Clients' texts need not be UTF-8.
std::string EncodeBucket(const Bucket& bucket) {
  json record = ToJson(bucket);
  if (!bucket.limits().any()) {
    record.erase("requests_per_second");
    record.erase("bytes_per_second");
  }
  if (bucket.compression.empty()) record.erase("compression");
  if (!bucket.from_minio) record.erase("from_minio");
  if (bucket.former_parent.empty()) record.erase("former_parent");
  if (bucket.storage_class.empty()) {
    record.erase("storage_class");
  } else {
    client::RequireLevel(record, kClassesLevel);
  }
  if (bucket.fork.empty()) {
    record.erase("fork");
  } else {
    client::RequireLevel(record, kForksLevel);  // an older endpoint would send its rules without it
  }
  return client::RecordText(record);
}

absl::StatusOr<Bucket> DecodeBucket(const std::string& name, const std::string& text) {
  json record = json::parse(text, nullptr, /*allow_exceptions=*/false);
  client::UnguardBucket(record);
  Bucket bucket;
  bucket.name = name;
  bool sound = record.is_object();
  for (const setting::Row& row : setting::Rows()) {
    for (const setting::Field& field : row.fields) {
      const auto value = record.find(std::string_view(field.name));
      if (value != record.end()) sound &= field.Write(*value, bucket);
    }
  }
  for (const auto& [flag, state] : {std::pair("closing", Bucket::State::kClosing),
                                    std::pair("deleted", Bucket::State::kDeleted)}) {
    if (!record.contains(flag)) continue;
    sound &= record[flag].is_boolean();
    if (record[flag] == true) bucket.state = state;
  }
  if (!sound) {
    return absl::DataLossError(absl::StrCat("the record of bucket '", name, "' is damaged"));
  }
  return bucket;
}

void NoteBucketRecordBytes(const std::string& name, size_t bytes) {
  LargeBuckets& large = LargeBucketsOfProcess();
  if (bytes < kLargeRecordBytes && !large.any) return;
  const std::lock_guard<std::mutex> lock(large.mu);
  if (bytes < kLargeRecordBytes) {
    large.names.erase(name);
  } else {
    large.names.insert(name);
  }
  large.any = !large.names.empty();
}

absl::Status RunInTurnOfBucket(const std::string& name, absl::FunctionRef<void()> read) {
  const bool waits = IsLargeBucket(name);
  Semaphore& turns = LargeBucketsOfProcess().turns;
  if (waits && !turns.WaitFor(kTurnWaitMax)) {
    return MakeError(kSlowDown, "too many requests read the settings of buckets; retry later");
  }
  read();
  if (waits) turns.Post();
  return absl::OkStatus();
}

// How Buckets reads many records.

namespace {

// A damaged record gives a bucket without a generation, so that it hides no other bucket.
Bucket BucketOfRecord(const std::string& name, const client::Records::Record& record,
                      uint64_t write_epoch) {
  absl::StatusOr<Bucket> bucket = DecodeBucket(name, record.text);
  if (!bucket.ok()) {
    bucket.emplace().name = name;
  } else {
    bucket->generation = record.generation;
    bucket->write_epoch = write_epoch;
  }
  return *std::move(bucket);
}

struct BucketSummary {
  std::string name;
  std::string owner;
  uint64_t created_unix_ms = 0;
};

std::optional<BucketSummary> SummaryOf(const v1::ObjectInfo& record) {
  const std::pair<absl::string_view, absl::string_view> words =
      absl::StrSplit(MetadataOf(record, kBucketSummaryEntry), absl::MaxSplits(' ', 1));
  BucketSummary summary{
      .name = record.key().substr(kReservedPrefix.size() + client::kBucketDirectory.size() + 1),
      .owner = std::string(words.second)};
  if (!absl::SimpleAtoi(words.first, &summary.created_unix_ms)) return std::nullopt;
  return summary;
}

// `access` has the parsed settings by owner, since no other setting differs.
Bucket BucketOfSummary(BucketSummary summary,
                       std::map<std::string, std::shared_ptr<const iam::BucketAccess>>& access) {
  Bucket bucket;
  bucket.name = std::move(summary.name);
  bucket.owner = std::move(summary.owner);
  bucket.created_unix_ms = summary.created_unix_ms;
  auto& parsed = access[bucket.owner];
  if (parsed == nullptr) parsed = std::make_shared<iam::BucketAccess>(ParseAccess(bucket));
  bucket.access = parsed;
  return bucket;
}

}  // namespace

absl::StatusOr<std::vector<Bucket>> Buckets::List() {
  static auto* const decoded = new client::DecodedRecords(client::kBucketDirectory);
  const auto decode = [this](const std::string& name, const client::Records::Record& record) {
    Bucket bucket = BucketOfRecord(name, record, 0);
    if (bucket.generation != 0) ParseSettings(bucket);
    return bucket;
  };
  std::vector<Bucket> buckets;
  const auto add = [&, epoch = epoch_.load()](const std::string& name, const Bucket& bucket) {
    if (!CheckBucketName(name).ok() || !bucket.view.empty() ||
        bucket.state == Bucket::State::kDeleted)
      return;
    LearnGeneration(name, bucket.generation);
    buckets.emplace_back(bucket).write_epoch = bucket.generation == 0 ? 0 : epoch;
  };
  RETURN_IF_ERROR(
      decoded->ForEach<Bucket>(client_, decode, add, client::DecodedRecords::All, cancel_));
  return buckets;
}

absl::StatusOr<std::vector<Bucket>> Buckets::ListRecords() {
  return SelectRecords(/*with_plain=*/true, [](const Bucket&) { return true; });
}

absl::StatusOr<std::vector<Bucket>> Buckets::Select(Filter wanted) {
  return SelectRecords(/*with_plain=*/true,
                       [wanted](const Bucket& one) { return one.view.empty() && wanted(one); });
}

absl::StatusOr<std::vector<Bucket>> Buckets::SelectUnlessPlain(Filter wanted) {
  return SelectRecords(/*with_plain=*/false,
                       [wanted](const Bucket& one) { return one.view.empty() && wanted(one); });
}

absl::StatusOr<uint64_t> Buckets::Count() {
  uint64_t count = 0;
  const auto reads = [&count](const v1::ObjectInfo& object) {
    const bool plain = MetadataOf(object, kPlainBucketEntry) == "1";
    if (plain) ++count;
    return !plain;
  };
  const auto add = [&count](const std::string& name, client::Records::Record&& record) {
    if (!CheckBucketName(name).ok()) return true;
    const absl::StatusOr<Bucket> bucket = DecodeBucket(name, record.text);
    if (!bucket.ok() || (bucket->view.empty() && bucket->state != Bucket::State::kDeleted)) ++count;
    return true;
  };
  const client::ListOptions all{.cancel = cancel_};
  RETURN_IF_ERROR(client::Records(client_, client::kBucketDirectory).Scan(all, reads, add));
  return count;
}

// A bucket with a summary is not read. It then has only its name, owner, creation time and `access`.
absl::Status Buckets::ScanRecords(const client::ListOptions& range, Visitor visit) {
  const uint64_t epoch = epoch_;
  std::deque<BucketSummary> summaries;  // not visited yet
  size_t count = 0;
  // Only a record that is read can end the scan, so each page has one.
  const auto reads = [&](const v1::ObjectInfo& object) {
    std::optional<BucketSummary> summary = SummaryOf(object);
    if (!summary.has_value() || ++count % std::clamp<size_t>(range.limit, 1, kListPageMax) == 0)
      return true;
    LearnGeneration(summary->name, object.generation());
    if (CheckBucketName(summary->name).ok()) summaries.push_back(*std::move(summary));
    return false;
  };
  bool more = true;
  const auto visit_summaries = [&](absl::string_view end) {
    std::map<std::string, std::shared_ptr<const iam::BucketAccess>> access;
    for (; more && !summaries.empty() && summaries.front().name < end; summaries.pop_front()) {
      more = visit(BucketOfSummary(std::move(summaries.front()), access));
    }
  };
  const auto add = [&](const std::string& name, client::Records::Record&& record) {
    visit_summaries(name);
    if (!more || !CheckBucketName(name).ok()) return more;
    Bucket bucket = BucketOfRecord(name, record, epoch);
    if (bucket.state == Bucket::State::kDeleted) return true;
    if (bucket.generation != 0) ParseSettings(bucket);
    more = visit(std::move(bucket));
    return more;
  };
  client::ListOptions cancellable = range;
  cancellable.cancel = cancel_;
  RETURN_IF_ERROR(client::Records(client_, client::kBucketDirectory).Scan(cancellable, reads, add));
  visit_summaries("\xff");
  return absl::OkStatus();
}

absl::StatusOr<std::vector<Bucket>> Buckets::SelectRecords(bool with_plain, Filter wanted) {
  std::vector<Bucket> buckets;
  const uint64_t epoch = epoch_;
  const auto reads = [with_plain](const v1::ObjectInfo& object) {
    return with_plain || MetadataOf(object, kPlainBucketEntry) != "1";
  };
  const auto add = [&](const std::string& name, client::Records::Record&& record) {
    if (!CheckBucketName(name).ok()) return true;
    Bucket bucket = BucketOfRecord(name, record, epoch);
    if (bucket.state == Bucket::State::kDeleted || !wanted(bucket)) return true;
    if (bucket.generation != 0) ParseSettings(bucket);
    buckets.push_back(std::move(bucket));
    return true;
  };
  const client::ListOptions all{.cancel = cancel_};
  RETURN_IF_ERROR(client::Records(client_, client::kBucketDirectory).Scan(all, reads, add));
  return buckets;
}

}  // namespace ballast::s3
