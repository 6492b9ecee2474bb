// SPDX-License-Identifier: Apache-2.0
#include "replication/recovery/description_writer.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "catalog/identity/key_findings.h"
#include "catalog/objects/unbucketed_objects.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "catalog/records/sealing_keys.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/security/crypto.h"
#include "common/types/cluster/restore_record.h"
#include "common/types/error.h"
#include "common/types/objects/buckets.h"
#include "replication/progress.h"
#include "replication/remote_link.h"

namespace ballast::recovery {
namespace {

constexpr absl::Duration kWorkPerDescription = absl::Seconds(10);
constexpr uint32_t kFileRetries = 2;

absl::Status ScanRestoredKinds(
    client::Client& client, client::Cancellation& cancel,
    absl::FunctionRef<bool(const v1::ObjectInfo&)> wanted,
    absl::FunctionRef<bool(const std::string&, client::Records::Record&&)> visit) {
  for (const client::RecordKind& kind : client::RecordKinds()) {
    if (!kind.restored) continue;
    const client::ListOptions range{.prefix = kind.prefix(), .cancel = &cancel};
    const auto selects = [&](const v1::ObjectInfo& object) {
      return client::KindOfRecord(object.key()) == &kind && wanted(object);
    };
    RETURN_IF_ERROR(client::Records(client).Scan(range, selects, visit));
  }
  return absl::OkStatus();
}

// Returns the digest of the records that it has listed.
absl::StatusOr<std::string> DescribeRecords(client::Client& client, client::Cancellation& cancel,
                                            Description& description) {
  std::map<std::string, v1::ObjectInfo> listed;
  std::string digest;
  const auto list = [&](const v1::ObjectInfo& object) {
    AddToRecordDigest(object, digest);
    listed[object.key()] = object;
    return true;
  };
  const auto add = [&](const std::string& key, client::Records::Record&& stored) {
    Description::Record& record = *description.add_records();
    record.set_key(key);
    record.set_text(std::move(stored.text));
    record.set_unreadable(!stored.unreadable.ok());
    if (listed[key].generation() == stored.generation)
      *record.mutable_metadata() = listed[key].metadata();
    listed.erase(key);
    return true;
  };
  const auto read = [&] {
    description.clear_records();
    digest.clear();
    return ScanRestoredKinds(client, cancel, list, add);
  };
  ASSIGN_OR_RETURN(const auto changing, ReadRightsConsistently(client, read));
  client::SealingKeys keys(client);
  for (Description::Record& record : *description.mutable_records()) {
    if (changing.contains(record.key())) {
      record.clear_text();
      record.set_unreadable(true);
    }
    const std::optional<client::SealedSecret> sealed =
        client::SealedSecretIn(record.key(), record.text());
    if (!sealed.has_value()) continue;
    ASSIGN_OR_RETURN(const auto opened, keys.Open(sealed->context, sealed->sealed));
    record.set_unreadable(!opened.has_value());
    if (opened.has_value()) record.set_secret(opened->plain);
  }
  return absl::BytesToHexString(digest);
}

class DescriptionWriter {
 public:
  DescriptionWriter(client::Client& client, const s3::StoreRule& rule,
                    const s3::Destination& destination, uint64_t unix_ms,
                    client::Cancellation& cancel, absl::FunctionRef<absl::Status()> go_on)
      : client_(client),
        rule_(rule),
        destination_(destination),
        unix_ms_(unix_ms),
        cancel_(cancel),
        go_on_(go_on),
        store_(s3::StoreOptionsOf(destination), kFileRetries, cancel),
        control_(client, destination.name),
        catalogs_(client, "s3/recovery/catalog") {}

  absl::StatusOr<Described> Run(const std::string& sealing_key) {
    // In this order, the listing has the journal of every change up to the measured times.
    RETURN_IF_ERROR(MeasureTargets());
    ASSIGN_OR_RETURN(journal_, control_.Read());
    RETURN_IF_ERROR(ExplainRefusal(ListFiles()));
    RETURN_IF_ERROR(PlanCatalog());
    RETURN_IF_ERROR(BeginInventories());
    deadline_ = RealClock().SteadyNow() + kWorkPerDescription;
    Described described{.complete_unix_ms = unix_ms_};
    for (BucketCopy& copy : *catalog_.mutable_copies()) {
      while (copy.has_next() && HasTime()) RETURN_IF_ERROR(ContinueInventory(copy));
      described.has_more_work |= copy.has_next();
      if (!copy.stale()) Advance(copy);
      described.complete_unix_ms =
          std::min(described.complete_unix_ms, copy.stale() ? 0 : copy.complete_unix_ms());
    }
    RETURN_IF_ERROR(Describe(sealing_key, described));
    described.has_more_work |= !RemoveUnused();
    return described;
  }

 private:
  struct Target {
    std::string bucket;
    uint64_t since_unix_ms = 0;
    uint64_t complete_unix_ms = 0;
    bool expires = false;
  };

  bool HasTime() const { return RealClock().SteadyNow() < deadline_; }
  RemoteFiles files() { return {store_, bucket_, source_}; }

  absl::Status MeasureTargets() {
    ASSIGN_OR_RETURN(s3::BoundTargets found,
                     s3::FindTargets(client_, {.destination = rule_.destination}, &cancel_));
    std::erase_if(found.targets, [](const s3::BoundTarget& bound) {
      return !bound.target.from_all || bound.target.id == 0;
    });
    ASSIGN_OR_RETURN(const auto progress, s3::MeasureProgress(client_, found, &cancel_));
    for (int i = 0; i < progress.targets_size(); ++i) {
      const s3::BoundTarget& bound = found.targets[i];
      targets_[bound.target.id] = {bound.bucket.name, bound.target.since_unix_ms,
                                   progress.targets(i).complete_unix_ms(),
                                   !bound.bucket.lifecycle.empty()};
    }
    return absl::OkStatus();
  }

  // A key may be limited to the replicated buckets. `replicate wait` must then not wait for a description.
  absl::Status ExplainRefusal(const absl::Status& status) const {
    const std::string code = s3::importer::ErrorCodeOf(status);
    if (journal_.generation != 0 || (code != "AccessDenied" && code != "TooManyBuckets"))
      return status;
    return MakeError(
        v1::REASON_NOT_SUPPORTED_YET,
        absl::StrCat(
            "the destination's key must be able to list the buckets, and to create and write '",
            RemoteFiles::BucketName(rule_.remote_prefix, source_), "': ", status.message()));
  }

  absl::Status ListFiles() {
    ASSIGN_OR_RETURN(const bool hidden, KeepsFilesHidden(store_));
    bucket_ = hidden ? kUnbucketed : RemoteFiles::BucketName(rule_.remote_prefix, source_);
    absl::StatusOr<FileSizes> listed = files().List();
    if (absl::IsNotFound(listed.status())) {
      s3::Bucket plain;
      plain.name = bucket_;
      return s3::PrepareRemoteBucket(client_, store_, plain, bucket_, destination_.region).status();
    }
    ASSIGN_OR_RETURN(listed_, std::move(listed));
    generations_ = GenerationsIn(listed_);
    if (!generations_.empty()) newest_ = *generations_.rbegin();
    return absl::OkStatus();
  }

  absl::Status PlanCatalog() {
    const auto stored = catalogs_.Read(destination_.name, &cancel_);
    if (!absl::IsNotFound(stored.status()) && !absl::IsDataLoss(stored.status()))
      RETURN_IF_ERROR(stored.status());
    if (!stored.ok() || journal_.page_key.empty() || !previous_.ParseFromString(stored->text))
      previous_.Clear();
    // Another newest generation means that files were lost, or that this store is from a backup.
    is_continuous_ = journal_.bucket == bucket_ && previous_.generation() == newest_;
    std::map<uint64_t, BucketCopy> known;
    for (const BucketCopy& copy : previous_.copies()) known[copy.target()] = copy;
    catalog_.set_generation(newest_);
    for (const auto& [id, target] : targets_) {
      BucketCopy& copy = *catalog_.add_copies() = known[id];
      copy.set_bucket(target.bucket);
      copy.set_target(id);
      if (!is_continuous_ || (!copy.stale() && !HasAllFiles(copy, listed_))) {
        copy.set_stale(true);
        copy.clear_next();
      }
    }
    RetireCopies(previous_, unix_ms_, catalog_);
    return absl::OkStatus();
  }

  absl::Status StoreCatalog() {
    RETURN_IF_ERROR(go_on_());
    return catalogs_
        .Store(destination_.name, catalog_.SerializeAsString(), std::nullopt, {}, &cancel_)
        .status();
  }

  absl::Status BeginInventories() {
    std::vector<BucketCopy*> due;
    for (BucketCopy& copy : *catalog_.mutable_copies()) {
      if (!copy.has_next() &&
          NeedsInventory(copy, listed_, targets_[copy.target()].expires, unix_ms_)) {
        due.push_back(&copy);
      }
    }
    if (due.empty() && is_continuous_) return absl::OkStatus();
    RETURN_IF_ERROR(StoreCatalog());  // once the journal is on, only this remembers its gap
    journal_.bucket = bucket_;
    journal_.round = std::max(journal_.round + 1, unix_ms_);
    if (journal_.page_key.empty())
      journal_.page_key = security::RandomBytes(security::kSealingKeyBytes);
    RETURN_IF_ERROR(control_.Write(journal_));
    for (BucketCopy* copy : due) copy->mutable_next()->set_round(journal_.round);
    return absl::OkStatus();
  }

  absl::Status ContinueInventory(BucketCopy& copy) {
    v1::recovery_log::Inventory& next = *copy.mutable_next();
    const client::ListOptions list{
        .prefix = KeyPrefixOf(copy.bucket()), .start_after = next.after_key(), .cancel = &cancel_};
    std::optional<uint64_t> after;
    if (!list.start_after.empty()) after = next.after_generation();
    ASSIGN_OR_RETURN(const client::ListResult listed,
                     list.prefix.empty() ? s3::ListUnbucketed(client_, list)
                                         : client::Versions(client_, &cancel_).List(list, after));
    Page page;
    for (const v1::ObjectInfo& entry : listed.objects) {
      const auto is_ours = [&](const v1::Receipt& one) { return one.target() == copy.target(); };
      if (!rule_.only_new || absl::c_any_of(entry.receipts(), is_ours) ||
          entry.modified_unix_ms() >= targets_[copy.target()].since_unix_ms) {
        *page.add_entries() = entry;
      }
    }
    RETURN_IF_ERROR(go_on_());
    if (!page.entries().empty()) {
      RETURN_IF_ERROR(files().Write(
          journal_.page_key, InventoryName(copy.target(), next.round(), next.pages()), page));
      next.set_pages(next.pages() + 1);
    }
    if (listed.more && !listed.objects.empty()) {
      next.set_after_key(listed.objects.back().key());
      next.set_after_generation(listed.objects.back().generation());
      return absl::OkStatus();
    }
    copy.mutable_inventory()->set_round(next.round());
    copy.mutable_inventory()->set_pages(next.pages());
    copy.clear_next();
    copy.set_stale(false);
    return absl::OkStatus();
  }

  void Advance(BucketCopy& copy) {
    const std::vector<std::string> journal = JournalOf(copy, listed_);
    copy.set_journal_files(journal.size());
    copy.set_journal_last(journal.empty() ? "" : journal.back());
    // A repair withdraws the time, but a restore finds out by itself what is missing.
    copy.set_complete_unix_ms(
        std::max(copy.complete_unix_ms(), targets_[copy.target()].complete_unix_ms));
  }

  absl::Status Describe(const std::string& sealing_key, Described& described) {
    catalog_.set_generation(NextGeneration(unix_ms_, newest_));
    Description description;
    description.set_feature_level(kFeatureLevelSupported);
    description.set_cluster_id(client_.cluster().cluster_id());
    description.set_destination(destination_.name);
    description.set_store_rules(s3::EncodeStoreRules({rule_}));
    for (const std::string& id : destination_.predecessors) description.add_predecessors(id);
    description.set_unix_ms(unix_ms_);
    description.set_page_key(journal_.page_key);
    *description.mutable_catalog() = catalog_;
    ASSIGN_OR_RETURN(described.digest, DescribeRecords(client_, cancel_, description));
    RETURN_IF_ERROR(go_on_());
    RETURN_IF_ERROR(files().Write(sealing_key, kDescriptions + catalog_.generation(), description));
    generations_.insert(catalog_.generation());
    return StoreCatalog();
  }

  // False if the time ran out. A destination that refuses deletions merely keeps more.
  bool RemoveUnused() {
    std::vector<std::string> names;
    if (is_continuous_) names = UnusedFiles(previous_, catalog_, listed_);
    for (const std::string& generation : ExpiredGenerations(generations_))
      names.push_back(kDescriptions + generation);
    for (const std::string& name : names) {
      if (!HasTime()) return false;
      if (!go_on_().ok() || !files().Remove(name).ok()) break;
    }
    return true;
  }

  client::Client& client_;
  const s3::StoreRule& rule_;
  const s3::Destination& destination_;
  const uint64_t unix_ms_;
  client::Cancellation& cancel_;
  const absl::FunctionRef<absl::Status()> go_on_;
  const std::string source_ = RemoteFiles::SourceName(client_.cluster().cluster_id());
  s3::importer::RemoteStore store_;
  JournalControl control_;
  const client::Records catalogs_;

  std::map<uint64_t, Target> targets_;
  JournalControl::State journal_;
  std::string bucket_;
  FileSizes listed_;
  std::set<std::string> generations_;
  std::string newest_;  // of the listed ones
  Catalog previous_;
  Catalog catalog_;
  bool is_continuous_ = false;
  SteadyTime deadline_;
};

constexpr int kExactReadsMax = 10;
constexpr int kRightsReadsMax = 30;

using RightsListing = std::set<std::pair<std::string, uint64_t>>;  // keys and generations

absl::StatusOr<RightsListing> ListRights(client::Client& client) {
  RightsListing listing;
  for (const char* const directory :
       {"s3/policies", "s3/groups", "s3/ldap", "s3/users", "access_keys", "s3/buckets"}) {
    ASSIGN_OR_RETURN(const auto records, client::Records(client, directory).List());
    for (const auto& [name, record] : records) {
      if (IsConsoleLoginRecord(record.key())) continue;  // no other store gets it
      listing.emplace(record.key(), record.generation());
    }
  }
  return listing;
}

struct ChangedRights {
  std::set<std::string> callers;  // users and access keys
  // What one access check depends on. It has one user, key and bucket, so those count by kind.
  std::set<std::string> caller_inputs;
  std::set<std::string> other_inputs;
};

ChangedRights CompareRights(const RightsListing& before, const RightsListing& after) {
  RightsListing differing;
  std::ranges::set_symmetric_difference(before, after, std::inserter(differing, differing.end()));
  ChangedRights changed;
  for (const auto& [key, generation] : differing) {
    const std::string kind(client::KindOfRecord(key)->path);
    if (kind == "s3/users/" || kind == "access_keys/") {
      changed.callers.insert(key);
      changed.caller_inputs.insert(kind);
    } else {
      changed.other_inputs.insert(kind == "s3/buckets/" ? kind : key);
    }
  }
  return changed;
}

}  // namespace

absl::StatusOr<Described> WriteDescription(client::Client& client, const s3::StoreRule& rule,
                                           uint64_t unix_ms, client::Cancellation& cancel,
                                           absl::FunctionRef<absl::Status()> go_on) {
  ASSIGN_OR_RETURN(const client::SealingKeys::Keys keys, client::SealingKeys(client).Fetch());
  if (keys.current.empty()) {
    return MakeError(v1::REASON_NOT_SUPPORTED_YET,
                     "the store has no sealing key; 'ballast secure' creates one");
  }
  ASSIGN_OR_RETURN(const s3::Destination destination,
                   s3::Destinations(client).Open(rule.destination));
  return DescriptionWriter(client, rule, destination, unix_ms, cancel, go_on).Run(keys.current);
}

void AddToRecordDigest(const v1::ObjectInfo& object, std::string& digest) {
  digest = security::Sha256(
      absl::StrCat(digest, object.generation(), " ", object.modified_unix_ms(), " ", object.key()));
}

absl::StatusOr<std::string> DigestRecords(client::Client& client, client::Cancellation& cancel) {
  std::string digest;
  const auto add = [&digest](const v1::ObjectInfo& object) {
    AddToRecordDigest(object, digest);
    return false;
  };
  RETURN_IF_ERROR(ScanRestoredKinds(client, cancel, add, [](const auto&, auto&&) { return true; }));
  return absl::BytesToHexString(digest);
}

std::string ResealedText(const Description::Record& record, const std::string& sealing_key) {
  const std::optional<client::SealedSecret> sealed =
      client::SealedSecretIn(record.key(), record.text());
  if (!sealed.has_value() || !record.has_secret()) return record.text();
  nlohmann::json whole = nlohmann::json::parse(record.text());
  nlohmann::json& fields = client::FieldsOf(whole);
  fields[fields.contains("sealed_secret") ? "sealed_secret" : "sealed_secrets"] =
      absl::Base64Escape(security::Seal(sealing_key, sealed->context, record.secret()));
  return client::RecordText(whole);
}

absl::StatusOr<std::set<std::string>> ReadRightsConsistently(
    client::Client& client, absl::FunctionRef<absl::Status()> read) {
  ASSIGN_OR_RETURN(RightsListing before, ListRights(client));
  for (int attempt = 1; attempt <= kRightsReadsMax; ++attempt) {
    RETURN_IF_ERROR(read());
    ASSIGN_OR_RETURN(RightsListing after, ListRights(client));
    ChangedRights changed = CompareRights(before, after);
    const size_t others = changed.other_inputs.size();
    if (others + changed.caller_inputs.size() <= 1) return std::set<std::string>();
    if (others <= 1 && attempt >= kExactReadsMax) return std::move(changed.callers);
    before = std::move(after);
  }
  return absl::UnavailableError("policies, groups or LDAP mappings are still being changed");
}

}  // namespace ballast::recovery
