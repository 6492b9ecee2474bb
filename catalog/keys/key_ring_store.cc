// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/key_ring_store.h"

#include <nlohmann/json.hpp>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "catalog/config/stored_config.h"
#include "catalog/keys/vault/keys.h"
#include "catalog/objects/object_facts.h"
#include "catalog/records/records.h"
#include "catalog/records/sealing_keys.h"
#include "client/master/cache_age.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"

namespace ballast::s3 {
namespace {

using crypto::MasterKey;
using crypto::WrappedRing;

// The ring is an attribute of an empty record.
constexpr char kRingEntry[] = "x-ballast-key-ring";
constexpr char kFormerKeyEntry[] = "x-ballast-former-sealing-key";
constexpr int kRingWritesMax = 100;

crypto::RingKey NewRingKey() {
  return crypto::RingKey::Generate(
      static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow())));
}

absl::Status RingContended() {
  return absl::AbortedError("concurrent requests keep changing the key ring; try again");
}

std::shared_ptr<vault::Keys> VaultKeysOfStore(client::Client& client) {
  const auto load = [&client]() -> vault::Keys::Entries {
    ASSIGN_OR_RETURN(const config::Stored stored, config::Read(client));
    return vault::EntriesOf(stored.Effective(), stored.authorities);
  };
  return std::make_shared<vault::Keys>(load, &client);
}

}  // namespace

KeyRingStore::KeyRingStore(client::Client& client, KeyFiles files,
                           std::shared_ptr<vault::Keys> vault_keys)
    : client_(client),
      files_(std::move(files)),
      vault_(vault_keys != nullptr ? std::move(vault_keys) : VaultKeysOfStore(client)),
      named_keys_(client, files_, *vault_, [this] { return CurrentKey().status(); }) {}

absl::StatusOr<crypto::Key> KeyRingStore::OpenEnvelope(const crypto::Envelope& envelope) {
  const std::string& id = envelope.ring_key_id();
  const absl::StatusOr<crypto::Key> outer =
      envelope.kms().has_value() ? named_keys_.FindKey(envelope.kms()->name(), id) : FindKey(id);
  if (!outer.ok()) return vault::AsKeyError(outer.status());
  if (const std::optional<crypto::Key> key = envelope.Open(*outer)) return *key;
  return absl::DataLossError("the object's data key is damaged");
}

absl::StatusOr<std::vector<vault::StoredKey>> KeyRingStore::KeysInVault(
    client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(std::vector<vault::StoredKey> keys, named_keys_.KeysInVault(cancel));
  ASSIGN_OR_RETURN(const Record record, Load(cancel));
  if (const auto ring = WrappedRing::Parse(record.text);
      ring.ok() && ring->master_source == MasterKey::Source::kVault) {
    keys.push_back({ring->in_vault.transit_key, vault::kRingLabel, ring->in_vault.wrapped});
  }
  return keys;
}

bool KeyRingStore::MayKeep(const Snapshot& ring) const {
  return ring != nullptr && vault_->MayKeep(vault::kRingLabel, ring->wrapped_by_vault);
}

absl::Status KeyRingStore::CheckKeys(client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const std::optional<WrappedRing> ring, Describe(cancel));
  if (!ring.has_value()) return absl::OkStatus();
  RETURN_IF_ERROR(named_keys_.CheckAll(cancel));
  if (ring->master_source == MasterKey::Source::kKeyFile) return CheckOpens(*ring);
  if (ring->master_source == MasterKey::Source::kVault) {
    return vault_->CheckConfigured(ring->in_vault.transit_key);
  }
  return absl::OkStatus();
}

absl::StatusOr<crypto::RingKey> KeyRingStore::CurrentKey() {
  {
    absl::MutexLock lock(&mu_);
    if (MayKeep(ring_) && client::CacheAge::IsValid(fresh_until_, RealClock().SteadyNow())) {
      return ring_->keys.back();
    }
  }
  for (int i = 0; i < kRingWritesMax; ++i) {
    ASSIGN_OR_RETURN(const Snapshot ring, Refresh());
    if (ring != nullptr) return ring->keys.back();
    ASSIGN_OR_RETURN(const MasterKey::Source source, SourceOfNewRing());
    ASSIGN_OR_RETURN(const MasterKey master, MasterKeyForWrapping(source));
    ASSIGN_OR_RETURN(const bool created,
                     Store({0, WrappedRing::Of({NewRingKey()}, master).Encode()}));
    if (created) LogInfo("s3.key_ring_created", {{"master_key", master.key.Fingerprint()}});
  }
  return RingContended();
}

absl::StatusOr<crypto::Key> KeyRingStore::FindKey(const std::string& id) {
  const auto find = [&](const Snapshot& ring) -> std::optional<crypto::Key> {
    if (ring == nullptr) return std::nullopt;
    for (auto one = ring->keys.rbegin(); one != ring->keys.rend(); ++one) {
      if (one->id == id) return one->key;
    }
    return std::nullopt;
  };
  {
    absl::MutexLock lock(&mu_);
    if (const auto key = find(ring_); key.has_value() && MayKeep(ring_)) return *key;
  }
  ASSIGN_OR_RETURN(const Snapshot ring, Refresh());
  if (const auto key = find(ring)) return *key;
  return absl::DataLossError(absl::StrCat("the object's key ", id, " is not in ", kKeyRingObject));
}

absl::StatusOr<std::optional<WrappedRing>> KeyRingStore::Describe(client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const Record record, Load(cancel));
  if (record.generation == 0) return std::nullopt;
  return WrappedRing::Parse(record.text);
}

absl::StatusOr<KeyRingStore::SealingKeyUse> KeyRingStore::FindSealingKeyUse(
    client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const Record record, Load(cancel));
  if (record.generation == 0) return SealingKeyUse{};
  ASSIGN_OR_RETURN(const WrappedRing ring, WrappedRing::Parse(record.text));
  if (ring.master_source == MasterKey::Source::kSealingKey)
    return SealingKeyUse{.wraps_ring = true};
  if (record.former_sealing_key.empty()) return SealingKeyUse{};
  ASSIGN_OR_RETURN(const std::vector<crypto::Key> keys, SealingKeys());
  const bool is_kept = absl::c_any_of(
      keys, [&](const crypto::Key& key) { return key.Fingerprint() == record.former_sealing_key; });
  return SealingKeyUse{.former = is_kept ? record.former_sealing_key : ""};
}

absl::Status KeyRingStore::CheckMayCreate() {
  ASSIGN_OR_RETURN(const MasterKey::Source source, SourceOfNewRing());
  return source == MasterKey::Source::kKeyFile ? files_.Keys().status() : absl::OkStatus();
}

absl::Status KeyRingStore::CheckOpens(const WrappedRing& ring) { return Open(ring).status(); }

absl::StatusOr<WrappedRing> KeyRingStore::Rotate(bool to_sealing_key) {
  if (to_sealing_key) return RotateTo(MasterKey::Source::kSealingKey);
  if (!files_.empty()) return RotateTo(MasterKey::Source::kKeyFile);
  ASSIGN_OR_RETURN(const Snapshot ring, Refresh());
  if (ring != nullptr) return RotateTo(ring->master_source);
  ASSIGN_OR_RETURN(const MasterKey::Source source, SourceOfNewRing());
  return RotateTo(source);
}

absl::StatusOr<WrappedRing> KeyRingStore::RotateTo(MasterKey::Source source) {
  for (int i = 0; i < kRingWritesMax; ++i) {
    ASSIGN_OR_RETURN(const Snapshot old, Refresh());
    ASSIGN_OR_RETURN(const auto ring, Replace(old, source));
    if (ring.has_value()) return *ring;
  }
  return RingContended();
}

absl::StatusOr<std::optional<WrappedRing>> KeyRingStore::Replace(const Snapshot& old,
                                                                 MasterKey::Source source) {
  crypto::KeyRing keys = old == nullptr ? crypto::KeyRing() : old->keys;
  if (keys.size() < crypto::kRingKeysMax) keys.push_back(NewRingKey());
  ASSIGN_OR_RETURN(const MasterKey master, MasterKeyForWrapping(source));
  WrappedRing ring = WrappedRing::Of(keys, master);
  Record record = old == nullptr ? Record() : old->record;
  if (old != nullptr && old->master_source == MasterKey::Source::kSealingKey) {
    ASSIGN_OR_RETURN(const WrappedRing before, WrappedRing::Parse(record.text));
    record.former_sealing_key = before.master_fingerprint;
  }
  record.text = ring.Encode();
  ASSIGN_OR_RETURN(const bool stored, Store(record));
  if (!stored) return std::nullopt;
  return ring;
}

absl::StatusOr<KeyRingStore::Record> KeyRingStore::Load(client::Cancellation* cancel) {
  const auto object = client_.Stat(kKeyRingObject, cancel);
  if (ReasonOf(object.status()) == v1::REASON_OBJECT_NOT_FOUND) return Record{};
  RETURN_IF_ERROR(object.status());
  if (object->size_bytes() > 0) {  // the envelope of a newer release
    RETURN_IF_ERROR(client::Records(client_).Read(kKeyRingObject, cancel).status());
  }
  return Record{object->generation(), std::string(MetadataOf(*object, kRingEntry)),
                std::string(MetadataOf(*object, kFormerKeyEntry))};
}

absl::StatusOr<bool> KeyRingStore::Store(const Record& record) {
  client::MetadataPairs entries = {{kRingEntry, record.text}};
  if (!record.former_sealing_key.empty())
    entries.emplace_back(kFormerKeyEntry, record.former_sealing_key);
  const auto stored =
      client::Records(client_).Store(kKeyRingObject, "", record.generation, entries);
  if (ReasonOf(stored.status()) == v1::REASON_GENERATION_MISMATCH) return false;
  RETURN_IF_ERROR(stored.status());
  return true;
}

absl::StatusOr<KeyRingStore::Snapshot> KeyRingStore::Refresh() {
  const SteadyTime until = RealClock().SteadyNow() + client::CacheAge::kMax;
  Snapshot ring;
  {
    absl::MutexLock lock(&mu_);
    ring = ring_;
  }
  ASSIGN_OR_RETURN(Record record, Load());
  if (record.generation == 0) {
    if (ring == nullptr) return ring;
    // Somebody deleted the record, and this may be the last copy of the keys.
    LogWarning("s3.key_ring_restored", {{"record", kKeyRingObject}});
    RETURN_IF_ERROR(Store({0, ring->record.text, ring->record.former_sealing_key}).status());
    if (MayKeep(ring)) return ring;
    return absl::UnavailableError("the record of the key ring was restored; try again");
  }
  if (!MayKeep(ring) || ring->record.generation != record.generation) {
    ASSIGN_OR_RETURN(const WrappedRing wrapped, WrappedRing::Parse(record.text));
    ASSIGN_OR_RETURN(crypto::KeyRing keys, Open(wrapped));
    ring = std::make_shared<const OpenRing>(OpenRing{std::move(record), wrapped.master_source,
                                                     std::move(keys), wrapped.in_vault.wrapped});
  }
  absl::MutexLock lock(&mu_);
  if (ring_ == nullptr || fresh_until_ < until) {
    ring_ = ring;
    fresh_until_ = until;
  }
  return ring;
}

absl::StatusOr<crypto::KeyRing> KeyRingStore::Open(const WrappedRing& ring) {
  if (ring.master_source == MasterKey::Source::kVault) {
    ASSIGN_OR_RETURN(
        const crypto::Key master,
        vault_->Unwrap(ring.in_vault.transit_key, vault::kRingLabel, ring.in_vault.wrapped));
    return ring.Open(master);
  }
  const std::string& wanted = ring.master_fingerprint;
  const absl::StatusOr<std::vector<crypto::FileKey>> in_file = files_.Keys();
  for (const crypto::FileKey& one : in_file.value_or(std::vector<crypto::FileKey>())) {
    if (one.key.Fingerprint() == wanted) return ring.Open(one.key);
  }
  if (ring.master_source == MasterKey::Source::kSealingKey) {
    ASSIGN_OR_RETURN(const std::vector<crypto::Key> sealing_keys, SealingKeys());
    for (const crypto::Key& key : sealing_keys) {
      if (key.Fingerprint() == wanted) return ring.Open(key);
    }
    return absl::FailedPreconditionError(
        absl::StrCat("the key ring needs the sealing key with fingerprint ", wanted,
                     "; restore security/sealing.key from your copy"));
  }
  RETURN_IF_ERROR(in_file.status());
  return files_.Lacks("the key ring needs the master key with fingerprint " + wanted);
}

absl::StatusOr<MasterKey::Source> KeyRingStore::SourceOfNewRing() {
  ASSIGN_OR_RETURN(const std::vector<std::string> in_vault, vault_->Names());
  if (!in_vault.empty()) return MasterKey::Source::kVault;
  if (!files_.empty()) return MasterKey::Source::kKeyFile;
  return absl::UnimplementedError(absl::StrCat(
      "SSE-S3 needs a master key that is not on the store's disks. Start every server with one, "
      "and keep a copy of it: ",
      kCreateKeyFileCommand, " && ballastd --encryption-key-file FILE DISK..."));
}

absl::StatusOr<MasterKey> KeyRingStore::NewMasterKeyInVault() {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, vault_->Names());
  if (names.empty()) {
    return absl::FailedPreconditionError("this needs an entry of kms_vault without decrypt_only");
  }
  const crypto::Key key = crypto::Key::Random();
  ASSIGN_OR_RETURN(const std::string wrapped, vault_->Wrap(names.front(), vault::kRingLabel, key));
  return MasterKey{MasterKey::Source::kVault, key, {names.front(), wrapped}};
}

absl::StatusOr<MasterKey> KeyRingStore::MasterKeyForWrapping(MasterKey::Source source) {
  if (source == MasterKey::Source::kVault) return NewMasterKeyInVault();
  if (source == MasterKey::Source::kKeyFile) {
    ASSIGN_OR_RETURN(const std::vector<crypto::FileKey> keys, files_.Keys());
    if (keys.empty()) return files_.Lacks("SSE-S3 needs a master key");
    return MasterKey{MasterKey::Source::kKeyFile, keys.front().key};
  }
  ASSIGN_OR_RETURN(const std::vector<crypto::Key> keys, SealingKeys());
  if (!keys.empty()) return MasterKey{MasterKey::Source::kSealingKey, keys.front()};
  return absl::FailedPreconditionError("this open cluster has no sealing key");
}

absl::StatusOr<std::vector<crypto::Key>> KeyRingStore::SealingKeys() {
  ASSIGN_OR_RETURN(client::SealingKeys::Keys fetched, client::SealingKeys(client_).Fetch());
  fetched.others.insert(fetched.others.begin(), fetched.current);
  std::vector<crypto::Key> keys;
  for (const std::string& bytes : fetched.others) {
    if (const auto key = crypto::Key::FromBytes(bytes)) keys.push_back(*key);
  }
  return keys;
}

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
  ASSIGN_OR_RETURN(const auto stored, KmsRecords(client).ReadAll(cancel));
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
