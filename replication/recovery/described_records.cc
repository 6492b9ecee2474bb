// SPDX-License-Identifier: Apache-2.0
#include "replication/recovery/described_records.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "catalog/identity/key_findings.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "catalog/records/sealing_keys.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/types/cluster/restore_record.h"

namespace ballast::recovery {
namespace {

absl::Status ScanRestoredKinds(
    client::Client& client, client::Cancellation& cancel,
    absl::FunctionRef<bool(const v1::ObjectInfo&)> wanted,
    absl::FunctionRef<bool(const std::string&, client::Records::Record&&)> visit) {
  for (const client::RecordKind& kind : client::RecordKinds()) {
    if (!kind.restored) continue;
    client::ListOptions range;
    range.prefix = kind.prefix();
    range.cancel = &cancel;
    const auto selects = [&](const v1::ObjectInfo& object) {
      return client::KindOfRecord(object.key()) == &kind && wanted(object);
    };
    RETURN_IF_ERROR(client::Records(client).Scan(range, selects, visit));
  }
  return absl::OkStatus();
}

}  // namespace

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

namespace {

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
