// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/recovery/described_records.h"

#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "client/admin/key_findings.h"
#include "client/admin/records.h"
#include "client/admin/sealing_keys.h"
#include "client/records/envelope.h"
#include "client/records/kinds.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "gateway/replication/recovery/consistent_rights.h"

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

void AddToRecordDigest(const v1::ObjectInfo& object, std::string& digest) {
  digest = security::Sha256(
      absl::StrCat(digest, object.generation(), " ", object.modified_unix_ms(), " ", object.key()));
}

}  // namespace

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

}  // namespace ballast::recovery
