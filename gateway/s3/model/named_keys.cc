// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/named_keys.h"

#include <nlohmann/json.hpp>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/admin/records.h"
#include "client/master/cache_age.h"
#include "client/records/storage.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "gateway/s3/crypto/key_ring.h"
#include "gateway/s3/model/encryption_setting.h"

namespace ballast::s3 {
namespace {

constexpr size_t kCreatedKeysMax = 1000;

client::Records KmsRecords(client::Client& client) { return {client, "s3/kms_keys"}; }

struct KmsRecord {
  std::string master;
  std::string wrapped;
  uint64_t created_unix_ms = 0;

  nlohmann::json ToJson() const {
    return {{"master", master}, {"wrapped", wrapped}, {"created_unix_ms", created_unix_ms}};
  }
};

absl::StatusOr<KmsRecord> ParseKmsRecord(const std::string& name, const std::string& text) {
  const auto json = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!client::HasShapeOf(json, KmsRecord().ToJson())) {
    return absl::DataLossError(absl::StrCat("the record of the KMS key '", name, "' is damaged"));
  }
  return KmsRecord{json["master"].get<std::string>(), json["wrapped"].get<std::string>(),
                   json["created_unix_ms"].get<uint64_t>()};
}

absl::Status KmsKeyExists(const std::string& name) {
  return absl::AlreadyExistsError(absl::StrCat("the KMS key '", name, "' already exists"));
}

}  // namespace

absl::StatusOr<NamedKeys::Named> NamedKeys::CurrentKey(const std::string& name) {
  if (const auto cached = Cached(name);
      cached.has_value() &&
      client::CacheAge::IsValid(cached->fresh_until, RealClock().SteadyNow())) {
    return cached->named;
  }
  absl::StatusOr<Opened> opened = Refresh(name);
  if (absl::IsNotFound(opened.status())) {
    ASSIGN_OR_RETURN(const std::vector<std::string> masters, MasterNames());
    const std::string& master = name.empty() ? masters.front() : name;
    if (name.empty()) opened = Refresh(master);
    if (absl::IsNotFound(opened.status()) && absl::c_linear_search(masters, master)) {
      const absl::Status added = Add(master, master);
      if (!absl::IsAlreadyExists(added)) RETURN_IF_ERROR(added);
      opened = Refresh(master);
    }
  }
  RETURN_IF_ERROR(opened.status());
  absl::MutexLock lock(&mu_);
  if (name.empty()) opened_.insert_or_assign(name, *opened);
  return opened->named;
}

absl::StatusOr<crypto::Key> NamedKeys::FindKey(const std::string& name,
                                               const std::string& fingerprint) {
  if (const auto cached = Cached(name); cached.has_value() && cached->fingerprint == fingerprint) {
    return cached->named.key;
  }
  const absl::StatusOr<Opened> opened = Refresh(name);
  if (!absl::IsNotFound(opened.status())) RETURN_IF_ERROR(opened.status());
  if (opened.ok() && opened->fingerprint == fingerprint) return opened->named.key;
  return absl::DataLossError(
      absl::StrCat("the store no longer has the object's KMS key '", name, "'"));
}

absl::Status NamedKeys::Create(const std::string& name) {
  if (!crypto::IsKeyName(name)) {
    return absl::InvalidArgumentError("a key's name has 1 to 128 ASCII characters, and no colon");
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> masters, MasterNames());
  ASSIGN_OR_RETURN(const auto stored, KmsRecords(client_).List());
  if (absl::c_linear_search(masters, name) || stored.contains(name)) return KmsKeyExists(name);
  if (stored.size() >= kCreatedKeysMax) {
    return absl::FailedPreconditionError(
        absl::StrCat("the store already has ", kCreatedKeysMax, " KMS keys"));
  }
  // The master key must be the one that the other endpoints have under this name.
  RETURN_IF_ERROR(CurrentKey(masters.front()).status());
  ASSIGN_OR_RETURN(auto keys, List());
  RETURN_IF_ERROR(keys[masters.front()].usable);
  return Add(name, masters.front());
}

absl::StatusOr<std::map<std::string, NamedKeys::Listed>> NamedKeys::List(
    client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const std::vector<std::string> masters, service_.Names());
  const auto all = [](const v1::ObjectInfo&) { return true; };
  ASSIGN_OR_RETURN(const auto stored, KmsRecords(client_).ReadAll(all, cancel));
  std::map<std::string, Listed> keys;
  for (const std::string& name : masters) keys[name].is_default = name == masters.front();
  for (const auto& [name, one] : stored) {
    const absl::StatusOr<KmsRecord> record = ParseKmsRecord(name, one.text);
    Listed& key = keys[name];
    key.usable = one.unreadable.ok() ? record.status() : one.unreadable;
    if (!record.ok()) continue;
    key.created_unix_ms = record->created_unix_ms;
    key.usable = service_.Unwrap(record->master, name, record->wrapped).status();
  }
  return keys;
}

absl::Status NamedKeys::CheckAll(client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const auto keys, List(cancel));
  for (const auto& [name, key] : keys) RETURN_IF_ERROR(key.usable);
  return absl::OkStatus();
}

absl::Status NamedKeys::Rewrap() {
  ASSIGN_OR_RETURN(const std::vector<std::string> masters, service_.Names());
  if (masters.empty()) return absl::OkStatus();
  const client::Records records = KmsRecords(client_);
  return client::RepeatOnConflict([&]() -> absl::Status {
    ASSIGN_OR_RETURN(const auto stored, records.ReadAll());
    std::map<std::string, KmsRecord> planned;  // so that a wrong key changes nothing
    for (const auto& [name, one] : stored) {
      RETURN_IF_ERROR(one.unreadable);
      ASSIGN_OR_RETURN(KmsRecord record, ParseKmsRecord(name, one.text));
      if (!absl::c_linear_search(masters, record.master)) continue;
      ASSIGN_OR_RETURN(const crypto::Key key, service_.Unwrap(record.master, name, record.wrapped));
      ASSIGN_OR_RETURN(record.wrapped, service_.Wrap(record.master, name, key));
      planned[name] = std::move(record);
    }
    for (const auto& [name, record] : planned) {
      RETURN_IF_ERROR(records.Write(name, record.ToJson(), stored.at(name).generation));
    }
    return absl::OkStatus();
  });
}

std::optional<NamedKeys::Opened> NamedKeys::Cached(const std::string& name) {
  absl::MutexLock lock(&mu_);
  const auto found = opened_.find(name);
  if (found == opened_.end()) return std::nullopt;
  return found->second;
}

absl::StatusOr<std::vector<std::string>> NamedKeys::MasterNames() {
  ASSIGN_OR_RETURN(std::vector<std::string> names, service_.Names());
  if (!names.empty()) return names;
  RETURN_IF_ERROR(CheckAll());  // other endpoints may have keys
  return absl::UnimplementedError(
      "SSE-KMS needs a named key: set MINIO_KMS_SECRET_KEY, or add a line NAME:BASE64 to the "
      "--encryption-key-file");
}

absl::StatusOr<NamedKeys::Opened> NamedKeys::Refresh(const std::string& name) {
  if (!crypto::IsKeyName(name)) return absl::NotFoundError("the KMS key does not exist");
  const SteadyTime until = RealClock().SteadyNow() + client::CacheAge::kMax;
  std::optional<Opened> opened = Cached(name);
  const auto stored = KmsRecords(client_).Read(name);
  if (absl::IsNotFound(stored.status())) {
    if (!opened.has_value()) {
      return absl::NotFoundError(absl::StrCat("the KMS key '", name, "' does not exist"));
    }
    // Somebody deleted the record, and this may be the last copy of the key.
    LogWarning("s3.kms_key_restored", {{"name", name}});
    const absl::Status restored = KmsRecords(client_).Store(name, opened->record, 0).status();
    if (!restored.ok()) return absl::UnavailableError(restored.message());
    return *opened;
  }
  RETURN_IF_ERROR(stored.status());
  if (!opened.has_value() || opened->record != stored->text) {
    ASSIGN_OR_RETURN(const KmsRecord record, ParseKmsRecord(name, stored->text));
    ASSIGN_OR_RETURN(const crypto::Key key, service_.Unwrap(record.master, name, record.wrapped));
    opened = Opened{{name, key}, key.Fingerprint(), stored->text, until};
  }
  opened->fresh_until = until;
  absl::MutexLock lock(&mu_);
  opened_.insert_or_assign(name, *opened);
  return *opened;
}

absl::Status NamedKeys::Add(const std::string& name, const std::string& master) {
  RETURN_IF_ERROR(client::CheckRecordLevel(client_, kKmsLevel, nullptr));
  RETURN_IF_ERROR(may_add_());
  ASSIGN_OR_RETURN(const std::string wrapped, service_.Wrap(master, name, crypto::Key::Random()));
  const KmsRecord record{master, wrapped,
                         static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()))};
  const absl::Status stored = KmsRecords(client_).Write(name, record.ToJson(), 0);
  return ReasonOf(stored) == v1::REASON_GENERATION_MISMATCH ? KmsKeyExists(name) : stored;
}

}  // namespace ballast::s3
