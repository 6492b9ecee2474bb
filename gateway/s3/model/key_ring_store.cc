// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/key_ring_store.h"

#include "absl/strings/str_cat.h"
#include "client/admin/records.h"
#include "client/admin/sealing_keys.h"
#include "client/master/cache_age.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/stored_config.h"
#include "gateway/s3/vault/keys.h"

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

std::vector<crypto::FileKey> WithoutNames(const std::vector<crypto::Key>& keys) {
  std::vector<crypto::FileKey> unnamed;
  unnamed.reserve(keys.size());
  for (const crypto::Key& key : keys) unnamed.push_back({"", key});
  return unnamed;
}

std::shared_ptr<vault::Keys> VaultKeysOfStore(client::Client& client) {
  return std::make_shared<vault::Keys>([&client]() -> vault::Keys::Entries {
    ASSIGN_OR_RETURN(const config::Stored stored, config::Read(client));
    return vault::EntriesOf(stored.Effective(), stored.authorities);
  });
}

}  // namespace

absl::StatusOr<std::vector<crypto::Key>> ReadKeyFile(const std::string& path) {
  ASSIGN_OR_RETURN(const std::vector<crypto::FileKey> named, KeyFiles(path, "").Keys());
  std::vector<crypto::Key> keys;
  keys.reserve(named.size());
  for (const crypto::FileKey& one : named) keys.push_back(one.key);
  return keys;
}

KeyRingStore::KeyRingStore(client::Client& client, KeyFiles files,
                           std::shared_ptr<vault::Keys> vault_keys)
    : client_(client),
      files_(std::move(files)),
      vault_(vault_keys != nullptr ? std::move(vault_keys) : VaultKeysOfStore(client)),
      named_keys_(client, files_, *vault_, [this] { return CurrentKey().status(); }) {}

KeyRingStore::KeyRingStore(client::Client& client, std::string file_name,
                           const std::vector<crypto::Key>& keys)
    : KeyRingStore(client, KeyFiles::Given(std::move(file_name), WithoutNames(keys))) {}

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

absl::StatusOr<std::optional<WrappedRing>> KeyRingStore::Describe() { return Describe(nullptr); }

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

}  // namespace ballast::s3
