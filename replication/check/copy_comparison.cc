// SPDX-License-Identifier: Apache-2.0
#include "replication/check/copy_comparison.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/replication_store.h"
#include "catalog/documents/lifecycle_rules.h"
#include "catalog/documents/object_lock.h"
#include "catalog/documents/tags.h"
#include "catalog/objects/ciphertext_entries.h"
#include "catalog/objects/object_facts.h"
#include "catalog/objects/replicas.h"
#include "client/object/versions.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"
#include "protos/object_info.pb.h"
#include "replication/core/key_stores.h"
#include "replication/source_reports.h"
#include "replication/transfer/http_client.h"
#include "replication/transfer/store.h"
#include "replication/transfer/verified_upload.h"

namespace ballast::replication {
namespace {

enum class DataResult {
  kEqual,
  kDifferent,
  kUnreadable,  // the destination responds, but keeps failing to provide the data
  kUnknown,     // the source cannot read it, or the destination declines to, as from an archive
};

absl::StatusOr<DataResult> CompareBodies(s3::importer::HttpResponse& source,
                                         s3::importer::HttpResponse& replica,
                                         uint64_t& read_bytes) {
  absl::string_view ours;
  absl::string_view theirs;
  while (true) {
    if (ours.empty()) {
      ASSIGN_OR_RETURN(ours, source.Read());
    }
    if (theirs.empty()) {
      ASSIGN_OR_RETURN(theirs, replica.Read());
      read_bytes += theirs.size();
    }
    const size_t size = std::min(ours.size(), theirs.size());
    if (size == 0) return ours == theirs ? DataResult::kEqual : DataResult::kDifferent;
    if (ours.substr(0, size) != theirs.substr(0, size)) return DataResult::kDifferent;
    ours.remove_prefix(size);
    theirs.remove_prefix(size);
  }
}

// Stores report lost data with a 5xx response or a truncated body.
bool MayBeLostData(const absl::Status& status) {
  return !s3::importer::IsUnreachable(status) && s3::importer::ErrorCodeOf(status) != "SlowDown" &&
         s3::importer::HttpStatusOf(status) / 100 != 4;
}

// Compares a range of a version with the same range of the replica that the GET `request` names, and adds what the
// destination sent to `read_bytes`. Fails if the destination is unreachable or throttles.
absl::StatusOr<DataResult> CompareData(client::Client& client, s3::KeyRingStore& ring,
                                       const v1::ObjectInfo& version, const DataRange& planned,
                                       s3::importer::Store& remote,
                                       s3::importer::StoreRequest request, uint64_t& read_bytes) {
  DataRange range = planned;
  if (s3::HasCustomerKey(version)) {  // the stored bytes are compared, which are more
    request.headers[s3::kCiphertextHeader] = "true";
    if (range.offset + range.size == s3::PlainSizeOf(version))
      range.size = version.size_bytes() - range.offset;
  }
  s3::importer::SetRange(range.offset, range.size, request);
  const auto compare = [&]() -> absl::StatusOr<DataResult> {
    ASSIGN_OR_RETURN(const auto source,
                     OpenSourceRange(client, ring, version, range.offset, range.size, KiB(256)));
    ASSIGN_OR_RETURN(const auto replica, remote.Open(request));
    // Some stores decompress an object, and some ignore the range.
    if (absl::StrContains(s3::MetadataOf(version, "content-encoding"), "gzip") &&
        !replica->headers().contains("content-encoding")) {
      return DataResult::kUnknown;
    }
    if (replica->status() != 206 &&
        s3::importer::HeaderOf(replica->headers(), "content-length") != absl::StrCat(range.size)) {
      return DataResult::kUnknown;
    }
    return CompareBodies(*source, *replica, read_bytes);
  };
  for (uint32_t attempt = 0;; ++attempt) {
    absl::StatusOr<DataResult> result = compare();
    if (result.ok() || absl::IsCancelled(result.status())) return result;
    if (absl::IsNotFound(result.status())) return DataResult::kUnreadable;
    if (!absl::IsUnavailable(result.status())) return DataResult::kUnknown;
    if (remote.AwaitRetry(attempt)) continue;
    if (MayBeLostData(result.status())) return DataResult::kUnreadable;
    return result;
  }
}

constexpr uint64_t kComparedBytesMax = MiB(8);  // with one request

bool IsUnchanged(const v1::ObjectInfo& before, const v1::ObjectInfo& after) {
  return before.SerializeAsString() == after.SerializeAsString();
}

// A name from which both listings can start without missing a key that the rules select.
std::string StartOf(const s3::ReplicationTarget& target, const std::string& cursor) {
  if (!cursor.empty() || target.rules.empty()) return cursor;
  std::string start = std::ranges::min(target.rules, {}, &s3::ReplicationRule::prefix).prefix;
  while (!start.empty()) {
    start.pop_back();
    if (IsValidUtf8(start)) break;
  }
  return start;
}

bool IsWrittenBesideTheData(const std::string& name) {
  return absl::StartsWith(name, ".ballast-probe-") || absl::StartsWith(name, kReservedPrefix);
}

}  // namespace

CopyComparison::CopyComparison(const Context& context, RemoteTraits traits, Options options)
    : context_(context),
      traits_(std::move(traits)),
      options_(std::move(options)),
      previous_(StartOf(context.target, options_.start_after)),
      source_keys_(context.client, context.bucket.name, context.cancel),
      remote_keys_(ListAfterPrevious(/*page_entries=*/1000)) {
  if (!previous_.empty()) source_keys_.StartAfter(previous_);
}

s3::importer::KeyLister CopyComparison::ListAfterPrevious(size_t page_entries) {
  s3::importer::KeyLister lister = context_.link.Lister(traits_, "", page_entries);
  if (!previous_.empty()) lister.StartAfter(previous_);
  return lister;
}

absl::StatusOr<std::optional<CheckedKey>> CopyComparison::Next() {
  if (context_.cancel.cancelled()) return absl::CancelledError("interrupted");
  if (next_source_.empty()) {
    ASSIGN_OR_RETURN(next_source_, source_keys_.Next());
  }
  if (next_source_.empty() && options_.background) return std::nullopt;
  if (!next_remote_.has_value()) {
    ASSIGN_OR_RETURN(next_remote_, remote_keys_.Next());
  }
  if (next_source_.empty() && !next_remote_.has_value()) return std::nullopt;
  CheckedKey key{.name = next_source_.empty() ? "" : context_.link.NameOf(next_source_[0].key())};
  if (next_remote_.has_value() && (next_source_.empty() || next_remote_->key < key.name)) {
    key = {.name = next_remote_->key, .in_source = false};
  }
  const Entries source = key.in_source ? std::exchange(next_source_, {}) : Entries();
  RemoteEntries remote;
  if (next_remote_.has_value() && next_remote_->key == key.name) {
    remote = RemoteEntriesOf(next_remote_->history);
    next_remote_.reset();
  }
  const auto selects = [&](const auto& rule) { return absl::StartsWith(key.name, rule.prefix); };
  if (absl::c_none_of(context_.target.rules, selects)) {
    const auto is_passed = [&](const auto& rule) { return rule.prefix < key.name; };
    if (absl::c_all_of(context_.target.rules, is_passed) && key.in_source) return std::nullopt;
    key.in_source = false;
  } else if (key.in_source || !IsWrittenBesideTheData(key.name)) {
    if (const absl::Status status = Check(source, remote, key); !status.ok()) {
      const bool skips =
          (options_.background && absl::IsPermissionDenied(status)) ||
          (options_.is_retry && previous_ == StartOf(context_.target, options_.start_after));
      if (!skips) return status;
      key = {.name = key.name, .pending = true, .unread = true, .read_bytes = key.read_bytes};
    }
  }
  previous_ = key.name;
  return std::optional(std::move(key));
}

absl::Status CopyComparison::Check(const Entries& source, const RemoteEntries& remote,
                                   CheckedKey& key) {
  KeyRules rules = RulesOfKey(KeyPrefixOf(context_.bucket.name) + key.name, context_.target,
                              context_.link.source_id(), traits_);
  rules.promoted = context_.bucket.promoted;
  ASSIGN_OR_RETURN(key.pending, HasUndelivered(source, rules));
  if (key.pending) return absl::OkStatus();
  ASSIGN_OR_RETURN(key.difference, Compare(source, remote, rules));
  if (source.empty() || key.difference.kind == KeyDifference::Kind::kExpired) {
    return absl::OkStatus();
  }
  if (key.difference.kind == KeyDifference::Kind::kNone) {
    RETURN_IF_ERROR(ReadData(source, remote, rules, {}, key));
    if (key.damage.size == 0) return absl::OkStatus();
  }
  return Confirm(rules, /*was_listed=*/!remote.empty(), key);
}

// The listings are of different times, and lack what only HEAD tells. A difference counts only if the key was neither
// pending nor changed while the destination was read again.
absl::Status CopyComparison::Confirm(const KeyRules& rules, bool was_listed, CheckedKey& key) {
  const std::string whole_key = KeyPrefixOf(context_.bucket.name) + key.name;
  const auto list = [&] { return ListSourceKey(context_.client, whole_key, context_.cancel); };
  const auto is_pending = [&] {
    return IsKeyPending(context_.client, rules.target, whole_key, context_.cancel);
  };
  const DataRange suspect = std::exchange(key.damage, {});
  key.difference = {};
  key.unreadable = false;
  ASSIGN_OR_RETURN(const Entries source, list());
  ASSIGN_OR_RETURN(key.pending, HasUndelivered(source, rules));
  if (key.pending) return absl::OkStatus();
  ASSIGN_OR_RETURN(key.pending, is_pending());
  if (key.pending) return absl::OkStatus();

  ASSIGN_OR_RETURN(const RemoteEntries remote, ReadRemoteKey(key.name, source));
  ASSIGN_OR_RETURN(key.difference, Compare(source, remote, rules));
  if (key.difference.resend.empty()) RETURN_IF_ERROR(ReadData(source, remote, rules, suspect, key));
  if (!was_listed && !source.empty()) {
    ASSIGN_OR_RETURN(const bool hidden, IsHidden(key.name, remote));
    if (hidden) {
      key.difference = {KeyDifference::Kind::kMissing,
                        "the destination stores it but does not list it, so a restore would miss "
                        "it; MinIO hides 'a/b' while it has an object 'a'"};
    }
  }
  if (key.difference.kind == KeyDifference::Kind::kNone) return absl::OkStatus();
  if (options_.background) LimitRepairs(source, rules, key.difference);

  ASSIGN_OR_RETURN(key.pending, is_pending());
  ASSIGN_OR_RETURN(const Entries after, list());
  // A marker without a receipt is in flight, or was added by a lifecycle rule and is never sent.
  const bool both_deleted = !remote.empty() && remote.back().is_marker && !source.empty() &&
                            source.back().is_delete_marker() && key.difference.resend.empty() &&
                            SourceEntry(source.back(), rules).receipt == nullptr;
  key.pending = key.pending || !absl::c_equal(source, after, IsUnchanged);
  if (key.pending || both_deleted) {
    key = {.name = key.name, .pending = key.pending, .read_bytes = key.read_bytes};
  }
  return absl::OkStatus();
}

absl::StatusOr<KeyDifference> CopyComparison::Compare(const Entries& source,
                                                      const RemoteEntries& remote,
                                                      const KeyRules& rules) {
  KeyDifference difference = CompareKey(source, remote, rules);
  if (options_.background ? !difference.is_loss() : !difference.has_gap) return difference;
  if (expiry_ == nullptr) {
    const uint64_t since_unix_ms = traits_.is_ballast() ? 0 : context_.target.since_unix_ms;
    ASSIGN_OR_RETURN(expiry_, ReadRemoteExpiry(context_.link, since_unix_ms, options_.background));
  }
  if (options_.background) return CompareUnexpired(source, remote, rules, expiry_);
  if (!expiry_(source.front(), /*is_current=*/false)) return difference;
  return CompareUnexpired(source, remote, rules,
                          [this](const v1::ObjectInfo& entry, bool is_current) {
                            return !is_current && expiry_(entry, is_current);
                          });
}

absl::Status CopyComparison::ReadData(const Entries& source, const RemoteEntries& remote,
                                      const KeyRules& rules, DataRange suspect, CheckedKey& key) {
  const std::vector<ReplicaPair> pairs = PairReplicas(source, remote, rules);
  std::vector<DataRange> versions;
  versions.reserve(pairs.size());
  for (const ReplicaPair& pair : pairs) {
    versions.push_back({pair.version->generation(), 0, pair.replica->size_bytes});
  }
  const std::vector<DataRange> ranges =
      suspect.size != 0 ? std::vector{suspect} : options_.sample(key.name, versions);
  for (const DataRange& range : ranges) {
    const auto pair = absl::c_find_if(
        pairs, [&](const auto& one) { return one.version->generation() == range.generation; });
    for (uint64_t done = 0; pair != pairs.end() && done < range.size; done += kComparedBytesMax) {
      const DataRange piece{range.generation, range.offset + done,
                            std::min(range.size - done, kComparedBytesMax)};
      ASSIGN_OR_RETURN(
          const DataResult result,
          CompareData(
              context_.client, context_.ring, *pair->version, piece, context_.link.store(),
              context_.link.Request(key.name, traits_.versioned ? pair->replica->version_id : ""),
              key.read_bytes));
      if (result == DataResult::kEqual) continue;
      if (result == DataResult::kUnknown) {
        key.unread = true;
        break;
      }
      const bool has_gap = key.difference.has_gap;
      key.difference = DamageOf(*pair, rules, result == DataResult::kUnreadable);
      key.difference.has_gap = has_gap;
      key.unreadable = result == DataResult::kUnreadable;
      key.damage = piece;
      return absl::OkStatus();
    }
  }
  return absl::OkStatus();
}

// An entry without a receipt may also be one that the masters do not want sent, such as an old one.
absl::StatusOr<bool> CopyComparison::HasUndelivered(const Entries& entries, const KeyRules& rules) {
  for (const v1::ObjectInfo& object : entries) {
    const SourceEntry entry(object, rules);
    if (entry.receipt != nullptr || entry.version.selection == Selection::kSkip) continue;
    if (entry.is_marker()) continue;
    const auto now =
        client::Versions(context_.client, &context_.cancel).Stat(object.key(), object.version_id());
    if (ReasonOf(now.status()) == v1::REASON_OBJECT_NOT_FOUND) return true;
    RETURN_IF_ERROR(now.status());
    if (now->replication_state() == v1::REPLICATION_STATE_PENDING ||
        now->replication_state() == v1::REPLICATION_STATE_FAILED ||
        SourceEntry(*now, rules).receipt != nullptr) {
      return true;
    }
  }
  return false;
}

absl::StatusOr<CopyComparison::RemoteEntries> CopyComparison::ReadRemoteKey(const std::string& name,
                                                                            const Entries& source) {
  RemoteLink& link = context_.link;
  RemoteEntries listed;
  if (traits_.versioned) {
    ASSIGN_OR_RETURN(listed, link.List(traits_, name));
  }
  if (listed.empty()) {
    ASSIGN_OR_RETURN(const std::optional<RemoteEntry> current, link.Head(traits_, name, ""));
    return current.has_value() ? RemoteEntries{*current} : RemoteEntries();
  }
  RemoteEntries served;
  for (RemoteEntry& entry : listed) {
    const auto has_etag = [&](const v1::ObjectInfo& one) { return s3::EtagOf(one) == entry.etag; };
    const auto has_size = [&](const v1::ObjectInfo& one) {
      return s3::PlainSizeOf(one) == entry.size_bytes;
    };
    const bool may_be_opaque = !traits_.is_ballast() && absl::c_none_of(source, has_etag) &&
                               absl::c_any_of(source, has_size);
    if (!entry.is_marker && (&entry == &listed.back() || may_be_opaque)) {
      ASSIGN_OR_RETURN(const auto described, link.Head(traits_, name, entry.version_id));
      if (!described.has_value()) continue;
      entry.is_described = true;
      entry.has_opaque_etag = described->has_opaque_etag;
      entry.origin = described->origin;
      entry.is_foreign = described->is_foreign;
    }
    served.push_back(entry);
  }
  return served;
}

// Without a prefix, because a store may show a hidden key to a listing that names it.
absl::StatusOr<bool> CopyComparison::IsHidden(const std::string& name,
                                              const RemoteEntries& remote) {
  if (remote.empty() || (!traits_.versioned && remote.back().is_marker)) return false;
  for (s3::importer::KeyLister lister = ListAfterPrevious(/*page_entries=*/100);;) {
    ASSIGN_OR_RETURN(const auto listed, lister.Next());
    if (!listed.has_value() || listed->key > name) return true;
    if (listed->key == name) return false;
  }
}

absl::Status CopyComparison::Repair(CheckedKey& key) {
  if (key.difference.resend.empty()) return absl::OkStatus();
  const ResendMode mode{.counts_repair = options_.background, .damaged = key.damage.size != 0};
  RETURN_IF_ERROR(ResendEntries(context_.client, context_.target.id,
                                KeyPrefixOf(context_.bucket.name) + key.name, key.difference.resend,
                                context_.cancel, mode));
  key.resent = true;
  return absl::OkStatus();
}

namespace {

constexpr absl::Duration kCheckStepTime = absl::Seconds(10);

uint64_t CheckTimeMs() { return absl::ToUnixMillis(RealClock().WallNow()); }

absl::Status RecreateRemoteBucket(CheckStep& step) {
  const auto& [client, ring, bucket, target, link, cancel] = step.context;
  RETURN_IF_ERROR(step.check_not_promoted());
  // The bucket or its rule may have been removed on both sides since the step began.
  ASSIGN_OR_RETURN(s3::Bucket now, s3::Buckets(client, &cancel).FindCurrent(bucket.name));
  if (now.replication != bucket.replication || now.state != s3::Bucket::State::kOpen) {
    return absl::AbortedError("the bucket has changed");
  }
  ASSIGN_OR_RETURN(const bool lost, IsCopyLost(client, bucket.name, target, link, cancel));
  if (lost) {
    LogWarning("replication.copy_lost",
               {{"bucket", bucket.name}, {"destination", target.destination}});
    RETURN_IF_ERROR(RestartCopy(client, bucket.name, target, cancel));
    step.state.current.lost_bucket = true;
    step.state.Finish(CheckTimeMs());
  }
  if (step.state.remote_versioned) now.versioning = s3::kVersioningEnabled;
  RETURN_IF_ERROR(
      s3::PrepareRemoteBucket(client, link.store(), now, link.bucket(), step.destination.region)
          .status());
  step.state.running = step.state.suspected = false;
  return absl::OkStatus();
}

// `counted` is how many of the link's requests have been accounted for.
absl::Status CompareWithinBudget(CheckStep& step, uint64_t& counted) {
  const CopyComparison::Context& context = step.context;
  const s3::CheckBudget& budget = step.destination.check;
  if (context.target.from_all && context.bucket.name != kUnbucketed) {
    RETURN_IF_ERROR(s3::BucketClaims(context.client, context.target.destination)
                        .Claim(context.bucket, context.link.store()));
  }
  const absl::StatusOr<RemoteTraits> traits = context.link.ReadTraits();
  if (s3::importer::ErrorCodeOf(traits.status()) == "NoSuchBucket")
    return RecreateRemoteBucket(step);
  RETURN_IF_ERROR(traits.status());
  step.state.remote_versioned = traits->versioned;
  const auto sample = [&](const std::string& name, const std::vector<DataRange>& versions) {
    return PlanSample(step.state, budget, step.usage, step.target_count, name, versions);
  };
  CopyComparison comparison(context, *traits,
                            {.start_after = step.state.cursor,
                             .background = true,
                             .is_retry = step.state.failures > 0,
                             .sample = sample});
  bool may_be_promoted = traits->is_ballast();
  const SteadyTime end = RealClock().SteadyNow() + kCheckStepTime;
  do {
    absl::StatusOr<std::optional<CheckedKey>> next = comparison.Next();
    if (s3::importer::ErrorCodeOf(next.status()) == "NoSuchBucket")
      return RecreateRemoteBucket(step);
    ASSIGN_OR_RETURN(std::optional<CheckedKey> key, std::move(next));
    if (!key.has_value()) {
      step.state.Finish(CheckTimeMs());
      break;
    }
    step.usage.bytes += key->read_bytes;
    RETURN_IF_ERROR(step.keep_alive());
    step.state.DeferUnreadable(*key);
    if (key->difference.is_loss()) {
      if (std::exchange(may_be_promoted, false)) RETURN_IF_ERROR(step.check_not_promoted());
      RETURN_IF_ERROR(comparison.Repair(*key));
    }
    if (key->resent) {
      LogWarning("replication.key_repaired", {{"bucket", context.bucket.name},
                                              {"key", key->name},
                                              {"destination", context.target.destination},
                                              {"why", key->difference.detail}});
    }
    step.state.Add(*key);
    // Repairs are free, or an emptied bucket would take months to fill.
    const uint64_t before = std::exchange(counted, context.link.store().requests());
    if (!key->resent) step.usage.requests += counted - before;
  } while (step.usage.requests < budget.requests && RealClock().SteadyNow() < end);
  return absl::OkStatus();
}

constexpr size_t kSampledKeysMax = 16;

// The newest delivered version of each of the first keys that have one.
absl::StatusOr<std::vector<v1::ObjectInfo>> SampleDelivered(client::Client& client,
                                                            const std::string& bucket,
                                                            uint64_t target,
                                                            client::Cancellation& cancel) {
  const KeyRules rules{.target = target};
  std::vector<v1::ObjectInfo> samples;
  for (SourceKeys keys(client, bucket, cancel); samples.size() < kSampledKeysMax;) {
    ASSIGN_OR_RETURN(std::vector<v1::ObjectInfo> entries, keys.Next());
    if (entries.empty()) break;
    absl::c_reverse(entries);
    for (const v1::ObjectInfo& object : entries) {
      const SourceEntry entry(object, rules);
      if (!entry.was_delivered()) continue;
      // Without a version id, a deletion has removed what came before it.
      if (!entry.is_marker()) samples.push_back(object);
      if (!entry.is_marker() || entry.remote_version_id.empty()) break;
    }
  }
  return samples;
}

absl::Status ResendAll(client::Client& client, const std::string& bucket, uint64_t target,
                       client::Cancellation& cancel) {
  const KeyRules rules{.target = target};
  for (SourceKeys keys(client, bucket, cancel);;) {
    ASSIGN_OR_RETURN(const std::vector<v1::ObjectInfo> entries, keys.Next());
    if (entries.empty()) return absl::OkStatus();
    std::vector<uint64_t> generations;
    for (const v1::ObjectInfo& object : entries) {
      if (SourceEntry(object, rules).receipt != nullptr) generations.push_back(object.generation());
    }
    RETURN_IF_ERROR(ResendEntries(client, target, entries.front().key(), generations, cancel));
  }
}

}  // namespace

void CheckStep::Run() {
  state.Resume(context.target.id, CheckTimeMs());
  uint64_t counted = context.link.store().requests();
  const absl::Status status = CompareWithinBudget(*this, counted);
  usage.requests += context.link.store().requests() - counted;
  state.failures = status.ok() ? 0 : state.failures + 1;
  state.error = PrintableText(status.message().substr(0, CheckState::kErrorBytesMax));
}

absl::StatusOr<MayHaveExpired> ReadRemoteExpiry(RemoteLink& link, uint64_t since_unix_ms,
                                                bool presumes) {
  const auto reply =
      link.store().CallWithRetries(link.Request("").With("GET", {{"lifecycle", ""}}));
  const absl::Status& status = reply.status();
  if (absl::IsUnavailable(status) || absl::IsCancelled(status)) return status;
  const std::string text = reply.ok() ? reply->body : "";
  // MinIO's extensions remove versions of any age.
  const bool any_noncurrent = (presumes && !reply.ok() && !absl::IsNotFound(status)) ||
                              absl::StrContains(text, "NewerNoncurrent") ||
                              absl::StrContains(text, "DelMarkerExpiration") ||
                              absl::StrContains(text, "AllVersions");
  return MayHaveExpired([&link, since_unix_ms, any_noncurrent, rules = s3::ParseLifecycle(text)](
                            const v1::ObjectInfo& entry, bool is_current) {
    if (!is_current && any_noncurrent) return true;
    const std::string name = link.NameOf(entry.key());
    const s3::FilterFacts facts{s3::PlainSizeOf(entry),
                                s3::DecodeTags(s3::MetadataOf(entry, s3::kTaggingName))};
    const uint64_t written_unix_ms = std::max<uint64_t>(entry.modified_unix_ms(), since_unix_ms);
    return absl::c_any_of(rules, [&](const s3::LifecycleRule& rule) {
      // The destination may have made it noncurrent earlier than the source did.
      return RealClock().WallNow() >= (is_current
                                           ? rule.ObjectExpiry(name, written_unix_ms, facts)
                                           : rule.NoncurrentExpiry(name, written_unix_ms, facts));
    });
  });
}

absl::StatusOr<bool> IsCopyLost(client::Client& client, const std::string& bucket,
                                const s3::ReplicationTarget& target, RemoteLink& link,
                                client::Cancellation& cancel, Lacks lacks) {
  if (target.id == 0) return false;
  ASSIGN_OR_RETURN(const std::vector<v1::ObjectInfo> samples,
                   SampleDelivered(client, bucket, target.id, cancel));
  if (samples.empty()) return false;
  const absl::StatusOr<RemoteTraits> traits = link.ReadTraits();
  if (absl::IsNotFound(traits.status())) return true;
  RETURN_IF_ERROR(traits.status());
  for (const v1::ObjectInfo& object : samples) {
    const KeyRules rules = RulesOfKey(object.key(), target, link.source_id(), *traits);
    const SourceEntry entry(object, rules);
    const auto replica = link.Head(*traits, link.NameOf(object.key()), entry.remote_version_id);
    const bool is_foreign_id = absl::IsInvalidArgument(replica.status());
    if (!is_foreign_id) RETURN_IF_ERROR(replica.status());
    const bool has = !is_foreign_id && replica->has_value() &&
                     (entry.IsOriginOf(**replica) || entry.HasContentOf(**replica));
    if (has == (lacks == Lacks::kAll)) return !has;
  }
  return lacks == Lacks::kAll;
}

absl::Status RestartCopy(client::Client& client, const std::string& bucket,
                         const s3::ReplicationTarget& target, client::Cancellation& cancel) {
  // Under a new id, everything that was written since the rule would count as old.
  if (absl::c_none_of(target.rules, [](const auto& rule) { return rule.existing_objects; })) {
    return ResendAll(client, bucket, target.id, cancel);
  }
  s3::Buckets buckets(client);
  return s3::ChangeReplication(buckets, bucket,
                               [&](const s3::Bucket&, s3::Replication& replication) {
                                 for (s3::ReplicationTarget& one : replication.targets) {
                                   if (one.id == target.id) one.id = 0;
                                 }
                                 return absl::OkStatus();
                               });
}

}  // namespace ballast::replication
