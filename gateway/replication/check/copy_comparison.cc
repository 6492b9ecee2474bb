// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/check/copy_comparison.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/object/versions.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/key.h"
#include "common/types/reserved_keys.h"
#include "common/types/unbucketed.h"
#include "gateway/replication/check/check_records.h"
#include "gateway/replication/check/data_comparison.h"
#include "gateway/replication/check/remote_expiry.h"
#include "gateway/replication/core/source_entry.h"
#include "gateway/replication/source_versions.h"
#include "gateway/s3/model/object_facts.h"

namespace ballast::replication {
namespace {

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

}  // namespace ballast::replication
