// SPDX-License-Identifier: Apache-2.0
#include "replication/recovery/format.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "catalog/config/destinations.h"
#include "catalog/objects/replicas.h"
#include "catalog/objects/unbucketed_objects.h"
#include "catalog/protocol/version_ids.h"
#include "catalog/protocol/xml.h"
#include "catalog/records/envelope.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/security/crypto.h"
#include "common/types/objects/buckets.h"
#include "replication/transfer/remote_store.h"

namespace ballast::recovery {
namespace {

constexpr char kFileMagic[] = "ballast-recovery ";
constexpr char kGenerationFormat[] = "%E4Y%m%dT%H%M%E3SZ";
constexpr size_t kBlockBytes = MiB(8);
constexpr size_t kKeyIdDigits = 16;
constexpr size_t kSizeDigits = 8;
constexpr size_t kDayDigits = 8;
constexpr int kRecentGenerations = 3;
constexpr int kDailyGenerations = 7;

constexpr size_t kJournalPageBytes = MiB(4);

std::string GenerationAt(absl::Time time) {
  return absl::FormatTime(kGenerationFormat, time, absl::UTCTimeZone());
}

std::optional<absl::Time> TimeOfGeneration(const std::string& text) {
  absl::Time time;
  if (!absl::ParseTime(kGenerationFormat, text, &time, nullptr) || !absl::EndsWith(text, "Z") ||
      GenerationAt(time) != text) {
    return std::nullopt;
  }
  return time;
}

constexpr absl::string_view kBucketStem = "ballast-recovery-";
constexpr size_t kSourceNameDigits = 16;
constexpr size_t kFileBytesMax = MiB(32);  // Store::Call reads no more
constexpr absl::Duration kFileSilenceMax = absl::Seconds(30);

// Expirations are not pending changes, so the journal lacks them and only a new inventory shows
// them.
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

std::string TargetPrefix(uint64_t target) { return absl::StrFormat("%s%016x/", kTargets, target); }

std::string RoundPrefix(uint64_t target, uint64_t round) {
  return absl::StrFormat("%s%016d-", TargetPrefix(target), round);
}

std::string InventoryName(uint64_t target, uint64_t round, uint64_t page) {
  return absl::StrFormat("%sinventory-%010d", RoundPrefix(target, round), page);
}

std::string JournalName(uint64_t target, uint64_t round, uint64_t unix_us) {
  return absl::StrFormat("%sjournal-%020d", RoundPrefix(target, round), unix_us);
}

bool IsJournalName(absl::string_view name) { return absl::StrContains(name, "-journal-"); }

std::string NextGeneration(uint64_t unix_ms, const std::string& newest) {
  return GenerationAt(
      std::max(absl::FromUnixMillis(static_cast<int64_t>(unix_ms)),
               TimeOfGeneration(newest).value_or(absl::UnixEpoch()) + absl::Milliseconds(1)));
}

bool IsGeneration(const std::string& text) { return TimeOfGeneration(text).has_value(); }

std::vector<std::string> ExpiredGenerations(const std::set<std::string>& generations) {
  std::vector<std::string> expired;
  int newer = 0;
  int days = 0;
  for (auto one = generations.rbegin(); one != generations.rend(); ++one, ++newer) {
    const auto older = std::next(one);
    const bool begins_day =
        older == generations.rend() || !older->starts_with(one->substr(0, kDayDigits));
    const bool is_daily = begins_day && ++days <= kDailyGenerations;
    if (newer >= kRecentGenerations && !is_daily) expired.push_back(*one);
  }
  return expired;
}

absl::StatusOr<std::string> SealFile(const std::string& key, const std::string& name,
                                     const google::protobuf::MessageLite& content) {
  const std::string plain = content.SerializeAsString();
  std::string blocks;
  for (size_t begin = 0; begin < plain.size(); begin += kBlockBytes) {
    // The envelope keeps a block's first bytes from being taken for one.
    const client::Envelope envelope{client::kRecordLevelBase, plain.substr(begin, kBlockBytes)};
    ASSIGN_OR_RETURN(const std::string block,
                     client::CompressRecord(client::EncodeEnvelope(envelope)));
    absl::StrAppend(&blocks, absl::Dec(block.size(), absl::kZeroPad8), block);
  }
  return absl::StrCat(kFileMagic, "1 ", security::SealingKeyId(key), "\n",
                      security::Seal(key, kFileMagic + name, blocks));
}

absl::Status OpenFile(const std::string& key, const std::string& name, absl::string_view file,
                      google::protobuf::MessageLite& content) {
  const auto damaged = [&name] { return absl::DataLossError(name + " is damaged"); };
  if (!absl::ConsumePrefix(&file, kFileMagic) || file.size() < kKeyIdDigits + 3) return damaged();
  if (!absl::ConsumePrefix(&file, "1 ")) {
    return absl::FailedPreconditionError(name + " needs a newer release of Ballast");
  }
  if (const std::string id = security::SealingKeyId(key); !absl::ConsumePrefix(&file, id + "\n")) {
    return absl::PermissionDeniedError(absl::StrCat(name, " needs the sealing key ",
                                                    PrintableText(file.substr(0, kKeyIdDigits)),
                                                    ", not ", id));
  }
  const absl::StatusOr<std::string> blocks = security::Unseal(key, kFileMagic + name, file);
  if (!blocks.ok()) return damaged();
  std::string plain;
  for (absl::string_view rest = *blocks; !rest.empty();) {
    size_t size = 0;
    if (!absl::SimpleAtoi(rest.substr(0, kSizeDigits), &size) || kSizeDigits + size > rest.size()) {
      return damaged();
    }
    ASSIGN_OR_RETURN(const client::Envelope block,
                     client::DecodeEnvelope(rest.substr(kSizeDigits, size)));
    plain += block.body;
    rest.remove_prefix(kSizeDigits + size);
  }
  return content.ParseFromString(plain) ? absl::OkStatus() : damaged();
}

JournalControl::JournalControl(client::Client& client, std::string destination)
    : records_(client, {.prefix = ".ballast/s3/recovery/journal/",
                        .noun = "recovery journal",
                        .count_max = s3::Destinations::kCountMax,
                        .replace_hint = "try again",
                        .repair_hint = "it will be replaced"}),
      destination_(std::move(destination)) {}

absl::StatusOr<JournalControl::State> JournalControl::Read() {
  absl::StatusOr<s3::SealedRecord> record = records_.Read(destination_, /*with_secrets=*/true);
  if (absl::IsNotFound(record.status()) || absl::IsDataLoss(record.status())) return State();
  RETURN_IF_ERROR(record.status());
  State state{.bucket = record->fields["bucket"],
              .page_key = record->secrets,
              .generation = record->generation};
  const bool is_valid = absl::SimpleAtoi(record->fields["round"], &state.round) &&
                        state.page_key.size() == security::kSealingKeyBytes;
  return is_valid ? state : State();
}

absl::Status JournalControl::Write(const State& state) {
  const s3::SealedRecord record{{{"bucket", state.bucket}, {"round", absl::StrCat(state.round)}},
                                state.page_key};
  return records_.Store(destination_, record,
                        state.generation == 0 ? std::nullopt : std::optional(state.generation));
}

void Journal::Add(const v1::PendingKey& key) {
  v1::PendingKey change;
  change.set_key(key.key());
  *change.mutable_entries() = key.entries();
  *change.mutable_removals() = key.removals();
  change.set_deleted_unix_ms(key.deleted_unix_ms());
  const absl::MutexLock lock(&mu_);
  waiting_[key.key()] = std::move(change);
}

absl::Status Journal::Flush(const std::string& key, absl::FunctionRef<absl::Status()> may_write) {
  Keys keys;
  {
    const absl::MutexLock lock(&mu_);
    while (writing_ != nullptr && (writing_->contains(key) || waiting_.contains(key))) {
      written_.Wait(&mu_);
      RETURN_IF_ERROR(last_write_);
    }
    if (!waiting_.contains(key)) return absl::OkStatus();
    keys.swap(waiting_);
    writing_ = &keys;
  }
  absl::Status status = Write(keys, may_write);
  const absl::MutexLock lock(&mu_);
  if (!status.ok()) waiting_.merge(keys);  // keeps those that were fetched again
  writing_ = nullptr;
  last_write_ = status;
  written_.SignalAll();
  return status;
}

// The round is read after the keys were fetched, so the inventory of a later round has their changes.
absl::Status Journal::Write(const Keys& keys, absl::FunctionRef<absl::Status()> may_write) {
  ASSIGN_OR_RETURN(JournalControl::State state, control_.Read());
  if (state.bucket.empty()) return absl::OkStatus();
  const RemoteFiles files(store_, state.bucket,
                          RemoteFiles::SourceName(client_.cluster().cluster_id()));
  absl::Status status;
  for (auto next = keys.begin(); next != keys.end() && status.ok();) {
    Page page;
    for (size_t bytes = 0; next != keys.end() && bytes < kJournalPageBytes; ++next) {
      *page.add_changes() = next->second;
      bytes += next->second.ByteSizeLong();
    }
    RETURN_IF_ERROR(may_write());
    last_unix_us_ =
        std::max<uint64_t>(last_unix_us_ + 1, absl::ToUnixMicros(RealClock().WallNow()));
    status = files.Write(state.page_key, JournalName(target_, state.round, last_unix_us_), page);
  }
  if (status.ok() || absl::IsUnavailable(status) || absl::IsCancelled(status)) return status;
  LogWarning("replication.journal_refused",
             {{"bucket", state.bucket}, {"error", status.message()}});
  state.bucket.clear();
  return control_.Write(state);
}

absl::StatusOr<bool> KeepsFilesHidden(s3::importer::Store& store) {
  s3::importer::StoreRequest request{.silence_max = kFileSilenceMax};
  ASSIGN_OR_RETURN(const auto buckets, store.CallWithRetries(request));
  if (s3::importer::HeaderOf(buckets.headers, "server") != "Ballast") return false;
  request.bucket = kUnbucketed;
  ASSIGN_OR_RETURN(const auto reply,
                   store.CallWithRetries(request.With("GET", {{"versioning", ""}})));
  return reply.headers.contains(s3::kEntriesHeader);
}

RemoteFiles::RemoteFiles(s3::importer::Store& store, std::string bucket, std::string source)
    : store_(&store), bucket_(std::move(bucket)), source_(std::move(source)) {}

std::string RemoteFiles::SourceName(const std::string& cluster_id) {
  return absl::BytesToHexString(security::Sha256(cluster_id)).substr(0, kSourceNameDigits);
}

std::string RemoteFiles::BucketName(const std::string& remote_prefix, const std::string& source) {
  return absl::StrCat(remote_prefix, kBucketStem, source);
}

absl::StatusOr<std::vector<RemoteFiles>> RemoteFiles::FindAll(s3::importer::Store& store) {
  ASSIGN_OR_RETURN(const auto reply, store.CallWithRetries({}));
  pugi::xml_document document;
  const auto root = s3::ParseRoot(document, reply.body, "ListAllMyBucketsResult");
  if (!root.ok()) return absl::InvalidArgumentError("the copy does not respond like an S3 store");
  std::vector<RemoteFiles> all;
  for (const pugi::xml_node bucket : root->child("Buckets").children("Bucket")) {
    const std::string name = bucket.child_value("Name");
    const size_t stem = name.rfind(std::string(kBucketStem));
    if (stem != name.npos) all.emplace_back(store, name, name.substr(stem + kBucketStem.size()));
  }
  ASSIGN_OR_RETURN(const bool hidden, KeepsFilesHidden(store));
  if (!hidden) return all;
  s3::importer::StoreRequest list;
  list.bucket = kUnbucketed;
  list.query = {{"list-type", "2"}, {"prefix", s3::kRecoveryFilesPrefix}, {"delimiter", "/"}};
  ASSIGN_OR_RETURN(const auto listing, store.CallWithRetries(list));
  ASSIGN_OR_RETURN(const pugi::xml_node page,
                   s3::ParseRoot(document, listing.body, "ListBucketResult"));
  for (const pugi::xml_node one : page.children("CommonPrefixes")) {
    const absl::string_view name =
        absl::StripPrefix(one.child_value("Prefix"), s3::kRecoveryFilesPrefix);
    all.emplace_back(store, kUnbucketed, std::string(absl::StripSuffix(name, "/")));
  }
  return all;
}

s3::importer::StoreRequest RemoteFiles::Request(const std::string& name) const {
  const std::string top =
      bucket_ == kUnbucketed ? absl::StrCat(s3::kRecoveryFilesPrefix, source_, "/") : "";
  return {.bucket = bucket_, .key = top + name, .silence_max = kFileSilenceMax};
}

absl::StatusOr<FileSizes> RemoteFiles::List(const std::string& prefix) const {
  const std::string top = Request("").key;
  s3::importer::KeyLister lister(*store_, bucket_, top + prefix, /*versions=*/false);
  FileSizes files;
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<s3::importer::KeyHistory> file, lister.Next());
    if (!file.has_value()) return files;
    files.emplace(absl::StripPrefix(file->key, top), file->history.back().size_bytes);
  }
}

absl::Status RemoteFiles::Write(const std::string& key, const std::string& name,
                                const google::protobuf::MessageLite& content) const {
  s3::importer::StoreRequest put = Request(name).With("PUT");
  put.headers["content-type"] = "application/octet-stream";
  ASSIGN_OR_RETURN(put.document, SealFile(key, absl::StrCat(source_, "/", name), content));
  if (put.document.size() > kFileBytesMax) {
    return absl::FailedPreconditionError(name + " would exceed 32 MiB");
  }
  return store_->CallWithRetries(put).status();
}

absl::Status RemoteFiles::Read(const std::string& key, const std::string& name,
                               google::protobuf::MessageLite& content) const {
  ASSIGN_OR_RETURN(const auto reply, store_->CallWithRetries(Request(name)));
  return OpenFile(key, absl::StrCat(source_, "/", name), reply.body, content);
}

// Some stores version every bucket, and would keep a file that is deleted without its id.
absl::Status RemoteFiles::Remove(const std::string& name) const {
  const s3::importer::StoreRequest file = Request(name);
  ASSIGN_OR_RETURN(const auto head, store_->Call(file.With("HEAD")));
  const std::string id = s3::importer::HeaderOf(head.headers, s3::kVersionIdHeader);
  if (!id.empty() && store_->Call(file.With("DELETE", {{"versionId", id}})).ok())
    return absl::OkStatus();
  return store_->Call(file.With("DELETE")).status();
}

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
       file != files.end() && absl::StartsWith(file->first, prefix); ++file) {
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
    if (!absl::StartsWith(name, kTargets)) continue;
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
