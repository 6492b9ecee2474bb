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
#include "gateway/s3/vault/keys.h"

namespace ballast::s3 {
namespace {

constexpr size_t kCreatedKeysMax = 1000;

client::Records KmsRecords(client::Client& client) { return {client, "s3/kms_keys"}; }

struct KmsRecord {
  std::string master;
  std::string wrapped;
  uint64_t created_unix_ms = 0;
  bool abandoned = false;  // Vault did not open it when the keys were moved

  nlohmann::json ToJson() const {
    nlohmann::json json = {
        {"master", master}, {"wrapped", wrapped}, {"created_unix_ms", created_unix_ms}};
    if (abandoned) json["abandoned"] = true;
    return json;
  }
};

absl::StatusOr<KmsRecord> ParseKmsRecord(const std::string& name, const std::string& text) {
  const auto json = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!client::HasShapeOf(json, KmsRecord().ToJson())) {
    return absl::DataLossError(absl::StrCat("the record of the KMS key '", name, "' is damaged"));
  }
  return KmsRecord{json["master"].get<std::string>(), json["wrapped"].get<std::string>(),
                   json["created_unix_ms"].get<uint64_t>(), json.contains("abandoned")};
}

absl::Status KmsKeyExists(const std::string& name) {
  return absl::AlreadyExistsError(absl::StrCat("the KMS key '", name, "' already exists"));
}

absl::StatusOr<std::map<std::string, absl::StatusOr<KmsRecord>>> ReadKmsRecords(
    client::Client& client, client::Cancellation* cancel) {
  const auto all = [](const v1::ObjectInfo&) { return true; };
  ASSIGN_OR_RETURN(const auto stored, KmsRecords(client).ReadAll(all, cancel));
  std::map<std::string, absl::StatusOr<KmsRecord>> records;
  for (const auto& [name, one] : stored) {
    records[name] = one.unreadable.ok() ? ParseKmsRecord(name, one.text) : one.unreadable;
  }
  return records;
}

// One of `masters`; empty if the key stays as it is.
std::string NextMaster(NamedKeys::Move move, const std::vector<std::string>& masters,
                       const std::string& name, const KmsRecord& record) {
  using Move = NamedKeys::Move;
  const bool in_vault = vault::IsCiphertext(record.wrapped);
  const bool has_master = absl::c_linear_search(masters, record.master);
  if (move == Move::kToVault || (move == Move::kToFiles && in_vault)) {
    if (absl::c_linear_search(masters, name)) return name;
    return has_master ? record.master : masters.front();
  }
  return has_master && in_vault == (move == Move::kWithinVault) ? record.master : "";
}

}  // namespace

absl::StatusOr<NamedKeys::Named> NamedKeys::CurrentKey(const std::string& name) {
  if (const auto cached = Cached(name);
      cached.has_value() && vault_.MayKeep(cached->named.name, cached->wrapped) &&
      client::CacheAge::IsValid(cached->fresh_until, RealClock().SteadyNow())) {
    return cached->named;
  }
  absl::StatusOr<Opened> opened = Refresh(name);
  if (absl::IsNotFound(opened.status())) {
    ASSIGN_OR_RETURN(const std::vector<std::string> masters, MasterNames());
    const std::string& master = name.empty() ? masters.front() : name;
    if (name.empty()) {
      RETURN_IF_ERROR(CheckDefault(master));
      opened = Refresh(master);
    }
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
  if (const auto cached = Cached(name); cached.has_value() && cached->fingerprint == fingerprint &&
                                        vault_.MayKeep(name, cached->wrapped)) {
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
  RETURN_IF_ERROR(CheckDefault(masters.front()));
  // The master key must be the one that the other endpoints have under this name.
  RETURN_IF_ERROR(CurrentKey(masters.front()).status());
  ASSIGN_OR_RETURN(auto keys, List());
  RETURN_IF_ERROR(keys[masters.front()].usable);
  return Add(name, masters.front());
}

absl::StatusOr<std::map<std::string, NamedKeys::Listed>> NamedKeys::List(
    client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const std::vector<std::string> in_files, files_.Names());
  ASSIGN_OR_RETURN(const std::vector<std::string> in_vault, VaultNames());
  ASSIGN_OR_RETURN(const auto stored, ReadKmsRecords(client_, cancel));
  std::map<std::string, Listed> keys;
  for (const std::string& name : in_files) keys[name] = {.master = name};
  for (const std::string& name : in_vault) keys[name] = {.master = name, .in_vault = true};
  if (!keys.empty()) keys[(in_vault.empty() ? in_files : in_vault).front()].is_default = true;
  for (const auto& [name, record] : stored) {
    Listed& key = keys[name];
    key.usable = record.status();
    if (!record.ok()) continue;
    key.created_unix_ms = record->created_unix_ms;
    key.master = record->master;
    key.in_vault = vault::IsCiphertext(record->wrapped);
    key.usable = ServiceOf(record->wrapped).Unwrap(record->master, name, record->wrapped).status();
  }
  std::map<std::string, absl::Status> checked;
  for (auto& [name, key] : keys) {
    if (!key.in_vault || !key.usable.ok()) continue;
    if (!checked.contains(key.master)) checked[key.master] = vault_.Check(key.master);
    key.usable = checked[key.master];
  }
  return keys;
}

absl::Status NamedKeys::CheckAll(client::Cancellation* cancel) {
  RETURN_IF_ERROR(files_.Names().status());
  ASSIGN_OR_RETURN(const auto stored, ReadKmsRecords(client_, cancel));
  for (const auto& [name, record] : stored) {
    RETURN_IF_ERROR(record.status());
    if (record->abandoned) continue;
    RETURN_IF_ERROR(vault::IsCiphertext(record->wrapped)
                        ? vault_.CheckConfigured(record->master)
                        : files_.Unwrap(record->master, name, record->wrapped).status());
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<vault::StoredKey>> NamedKeys::KeysInVault(client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const auto stored, ReadKmsRecords(client_, cancel));
  std::vector<vault::StoredKey> keys;
  for (const auto& [name, record] : stored) {
    if (!record.ok() || record->abandoned || !vault::IsCiphertext(record->wrapped)) continue;
    keys.push_back({record->master, name, record->wrapped});
  }
  return keys;
}

absl::StatusOr<std::vector<std::string>> NamedKeys::Rewrap(Move move) {
  const bool by_vault = move == Move::kToVault || move == Move::kWithinVault;
  const crypto::KeyService& target = by_vault ? vault_ : files_;
  ASSIGN_OR_RETURN(const auto masters, by_vault ? VaultNames() : files_.Names());
  std::vector<std::string> warnings;
  if (masters.empty() && move == Move::kToFiles) {
    return absl::FailedPreconditionError("the key file needs a line NAME:BASE64");
  }
  if (masters.empty()) return warnings;
  const client::Records records = KmsRecords(client_);
  RETURN_IF_ERROR(client::RepeatOnConflict([&]() -> absl::Status {
    warnings.clear();
    ASSIGN_OR_RETURN(const auto stored, records.ReadAll());
    std::map<std::string, KmsRecord> planned;  // so that a wrong key changes nothing
    for (const auto& [name, one] : stored) {
      RETURN_IF_ERROR(one.unreadable);
      ASSIGN_OR_RETURN(KmsRecord record, ParseKmsRecord(name, one.text));
      const std::string master = NextMaster(move, masters, name, record);
      if (master.empty()) continue;
      const auto key = ServiceOf(record.wrapped).Unwrap(record.master, name, record.wrapped);
      if (vault::IsCiphertext(record.wrapped) && absl::IsFailedPrecondition(key.status())) {
        warnings.push_back(
            absl::StrCat("the KMS key '", name, "' was left as it is: ", key.status().message()));
        record.abandoned |= move != Move::kWithinVault;
        planned[name] = std::move(record);
        continue;
      }
      RETURN_IF_ERROR(key.status());
      record.master = master;
      record.abandoned = false;
      ASSIGN_OR_RETURN(record.wrapped, target.Wrap(master, name, *key));
      planned[name] = std::move(record);
    }
    for (const auto& [name, record] : planned) {
      RETURN_IF_ERROR(records.Write(name, record.ToJson(), stored.at(name).generation));
    }
    return absl::OkStatus();
  }));
  return warnings;
}

const crypto::KeyService& NamedKeys::ServiceOf(const std::string& wrapped) const {
  return vault::IsCiphertext(wrapped) ? vault_ : files_;
}

absl::StatusOr<std::vector<std::string>> NamedKeys::VaultNames() const {
  absl::StatusOr<std::vector<std::string>> names = vault_.Names();
  // Key files work without the configuration; CheckDefault keeps them from replacing Vault.
  if (absl::IsDataLoss(names.status())) return std::vector<std::string>();
  return names;
}

absl::Status NamedKeys::CheckDefault(const std::string& master) {
  if (const auto last = Cached(""); last && last->named.name == master) return absl::OkStatus();
  if (vault_.CheckConfigured(master).ok()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<vault::StoredKey> keys, KeysInVault(nullptr));
  for (const vault::StoredKey& key : keys) RETURN_IF_ERROR(vault_.CheckConfigured(key.master));
  return absl::OkStatus();
}

std::optional<NamedKeys::Opened> NamedKeys::Cached(const std::string& name) {
  absl::MutexLock lock(&mu_);
  const auto found = opened_.find(name);
  if (found == opened_.end()) return std::nullopt;
  return found->second;
}

absl::StatusOr<std::vector<std::string>> NamedKeys::MasterNames() {
  ASSIGN_OR_RETURN(std::vector<std::string> names, VaultNames());
  ASSIGN_OR_RETURN(const std::vector<std::string> in_files, files_.Names());
  names.insert(names.end(), in_files.begin(), in_files.end());
  if (!names.empty()) return names;
  RETURN_IF_ERROR(CheckAll());  // other endpoints may have keys
  return absl::UnimplementedError(
      "SSE-KMS needs a named key: set MINIO_KMS_SECRET_KEY, add a line NAME:BASE64 to the "
      "--encryption-key-file, or configure kms_vault");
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
    if (vault_.MayKeep(name, opened->wrapped)) return *opened;
    return absl::UnavailableError("the record of the KMS key was restored; try again");
  }
  RETURN_IF_ERROR(stored.status());
  if (!opened.has_value() || opened->record != stored->text ||
      !vault_.MayKeep(name, opened->wrapped)) {
    ASSIGN_OR_RETURN(const KmsRecord record, ParseKmsRecord(name, stored->text));
    ASSIGN_OR_RETURN(const crypto::Key key,
                     ServiceOf(record.wrapped).Unwrap(record.master, name, record.wrapped));
    opened = Opened{{name, key}, key.Fingerprint(), stored->text, record.wrapped, until};
  }
  opened->fresh_until = until;
  absl::MutexLock lock(&mu_);
  opened_.insert_or_assign(name, *opened);
  return *opened;
}

absl::Status NamedKeys::Add(const std::string& name, const std::string& master) {
  RETURN_IF_ERROR(may_add_());
  ASSIGN_OR_RETURN(const std::vector<std::string> in_vault, VaultNames());
  const crypto::KeyService& service = absl::c_linear_search(in_vault, master) ? vault_ : files_;
  ASSIGN_OR_RETURN(const std::string wrapped, service.Wrap(master, name, crypto::Key::Random()));
  const KmsRecord record{master, wrapped,
                         static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()))};
  const absl::Status stored = KmsRecords(client_).Write(name, record.ToJson(), 0);
  return ReasonOf(stored) == v1::REASON_GENERATION_MISMATCH ? KmsKeyExists(name) : stored;
}

}  // namespace ballast::s3
