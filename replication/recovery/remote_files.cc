// SPDX-License-Identifier: Apache-2.0
#include "replication/recovery/remote_files.h"

#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "catalog/objects/replicas.h"
#include "catalog/objects/unbucketed_objects.h"
#include "catalog/protocol/version_ids.h"
#include "catalog/protocol/xml.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/types/objects/buckets.h"
#include "replication/transfer/remote_store.h"

namespace ballast::recovery {
namespace {

constexpr absl::string_view kBucketStem = "ballast-recovery-";
constexpr size_t kSourceNameDigits = 16;
constexpr size_t kFileBytesMax = MiB(32);  // Store::Call reads no more
constexpr absl::Duration kFileSilenceMax = absl::Seconds(30);

}  // namespace

absl::StatusOr<bool> KeepsFilesHidden(s3::importer::Store& store) {
  s3::importer::StoreRequest request;
  request.silence_max = kFileSilenceMax;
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
  s3::importer::StoreRequest request;
  request.bucket = bucket_;
  request.key =
      bucket_ == kUnbucketed ? absl::StrCat(s3::kRecoveryFilesPrefix, source_, "/", name) : name;
  request.silence_max = kFileSilenceMax;
  return request;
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

namespace {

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
