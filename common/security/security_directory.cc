// SPDX-License-Identifier: Apache-2.0
#include "common/security/security_directory.h"

#include <array>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/security/key_files.h"
#include "common/types/cluster/role.h"
#include "common/types/error.h"

namespace ballast::security {
namespace {

constexpr char kAuthorityFile[] = "ca.pem";
constexpr char kCertificateFile[] = "cert.pem";
constexpr char kKeyFile[] = "key.pem";
constexpr char kNextKeyFile[] = "next-key.pem";
constexpr char kAdministratorFile[] = "administrator.pem";
constexpr char kSealingKeyFile[] = "sealing.key";
constexpr char kNamedKeyPrefix[] = "sealing-";
constexpr char kNamedKeySuffix[] = ".key";
constexpr char kStateFile[] = "state";
constexpr char kSealingKeyTitle[] = "ballast sealing key, format 1\n";
constexpr char kStateTitle[] = "ballast security state, format 1\n";
constexpr uint64_t kSecurityFileBytesMax = MiB(1);
constexpr uint32_t kModeEnforced = 3;
constexpr std::array kSecurityParts = {SecurityPart::kSealingKeys, SecurityPart::kCredentials,
                                       SecurityPart::kState};

constexpr char kWrappedKeyContext[] = "next sealing key";

struct StoredCopy {
  StoredSecurity value;
  uint64_t sequence = 0;
};

std::string EncodeStoredKey(const std::string& key) {
  return key.empty() || !IsWrapping() ? EncodeSealingKey(key) : WrappedSealingKeyText(key);
}

// With a private key, a thief could ask the running cluster for the sealing key.
std::string EncodePrivateKey(const std::string& pem) {
  return pem.empty() || !IsWrapping() ? pem : WrappedPrivateKeyText(pem);
}

// A file that is damaged or locked is returned as it is, and is no valid key.
std::string DecodePrivateKey(const std::string& text) {
  const std::optional<WrappedFile> file = ParseWrappedFile(text);
  return file.has_value() ? UnwrapStoredKey(file->wrapped).value_or(text) : text;
}

bool DecodeSealingKey(absl::string_view text, std::string& key) {
  if (const auto file = ParseWrappedFile(text); file.has_value() && !file->is_private_key) {
    key = UnwrapStoredKey(file->wrapped).value_or("");
    return !key.empty();
  }
  absl::string_view hex = VerifiedBody(text, kSealingKeyTitle).value_or("");
  if (!absl::ConsumeSuffix(&hex, "\n") || hex.size() != 2 * kSealingKeyBytes ||
      !absl::c_all_of(hex, absl::ascii_isxdigit)) {
    return false;
  }
  key = absl::HexStringToBytes(hex);
  return true;
}

std::string EncodeState(const StoredSecurity& value, uint64_t sequence) {
  if (value.cluster_id.empty()) return "";
  std::string text = absl::StrCat(kStateTitle, "sequence ", sequence, "\n");
  const auto line = [&text](absl::string_view name, const absl::AlphaNum& field) {
    if (field.size() > 0) absl::StrAppend(&text, name, " ", field, "\n");
  };
  line("cluster", value.cluster_id);
  line("mode", value.mode);
  line("locked_out", value.locked_out ? "yes" : "");
  line("joining", value.formats_pending ? "yes" : "");
  if (value.node_id != 0) line("node", value.node_id);
  if (value.shard_count != 0) line("shards", value.shard_count);
  line("name", value.name);
  line("address", value.address);
  line("zone", value.zone);
  for (const std::string& address : value.controllers) line("controller", address);
  for (const std::string& id : value.revoked) line("revoked", id);
  for (const uint32_t node : value.evict) line("evict", node);
  return WithChecksum(text);
}

bool DecodeState(absl::string_view text, StoredCopy& copy) {
  StoredSecurity& value = copy.value;
  bool numbers = true;
  for (const absl::string_view line :
       absl::StrSplit(VerifiedBody(text, kStateTitle).value_or(""), '\n')) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(line, absl::MaxSplits(' ', 1));
    const auto& [name, field] = parts;
    if (name == "sequence") numbers &= absl::SimpleAtoi(field, &copy.sequence);
    if (name == "cluster") value.cluster_id = field;
    if (name == "mode") numbers &= absl::SimpleAtoi(field, &value.mode);
    if (name == "locked_out") value.locked_out = true;
    if (name == "joining") value.formats_pending = true;
    if (name == "node") numbers &= absl::SimpleAtoi(field, &value.node_id);
    if (name == "shards") numbers &= absl::SimpleAtoi(field, &value.shard_count);
    if (name == "name") value.name = field;
    if (name == "address") value.address = field;
    if (name == "zone") value.zone = field;
    if (name == "controller") value.controllers.push_back(field);
    if (name == "revoked") value.revoked.insert(field);
    if (uint32_t node = 0; name == "evict" && absl::SimpleAtoi(field, &node))
      value.evict.insert(node);
  }
  return numbers && EncodeState(value, copy.sequence) == text;
}

// Empty if there is no such file.
absl::StatusOr<std::string> ReadOptional(FileSystem& fs, const std::string& directory,
                                         const std::string& name) {
  auto text = ReadFile(fs, JoinPath(directory, name), kSecurityFileBytesMax);
  if (absl::IsNotFound(text.status())) return "";
  return text;
}

struct SealingKeyFiles {
  std::string directory;
  std::string present;
  std::set<std::string> named;

  // Copies are related if one was made from the other by rotations.
  bool IsRelatedTo(const SealingKeyFiles& other) const {
    return present.empty() || present == other.present || named.contains(other.present) ||
           other.named.contains(present);
  }
};

// Fills in the files that are intact. The error is that of sealing.key.
absl::Status ReadSealingKeys(FileSystem& fs, const std::string& directory, SealingKeyFiles& keys) {
  keys.directory = directory;
  for (const std::string& name : ListOrNone(fs, directory)) {
    std::string key;
    if (absl::StartsWith(name, kNamedKeyPrefix) && absl::EndsWith(name, kNamedKeySuffix) &&
        DecodeSealingKey(ReadOptional(fs, directory, name).value_or(""), key)) {
      keys.named.insert(key);
    }
  }
  ASSIGN_OR_RETURN(const std::string text, ReadOptional(fs, directory, kSealingKeyFile));
  if (text.empty() || DecodeSealingKey(text, keys.present)) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(JoinPath(directory, kSealingKeyFile), " is damaged"));
}

// Fails for an intact file that no wrapping key opens, unless the disk has only missed a change that
// the operator chose, and `known` has all that the file holds.
absl::Status CheckNotLocked(FileSystem& fs, const std::string& directory, const StoredCopy& known) {
  for (const WrappedFile& file : ListWrappedFiles(fs, directory)) {
    if (UnwrapStoredKey(file.wrapped).has_value()) continue;
    const auto is_in_file = [&file](const std::string& key) {
      return !key.empty() && SealingKeyId(key) == file.sealing_key_id;
    };
    const StoredSecurity& value = known.value;
    bool is_known =
        is_in_file(value.sealing_key) || absl::c_any_of(value.named_sealing_keys, is_in_file);
    if (StoredCopy own; file.is_private_key) {
      is_known = DecodeState(ReadOptional(fs, directory, kStateFile).value_or(""), own) &&
                 own.value.cluster_id == value.cluster_id && own.sequence <= known.sequence &&
                 (own.value.node_id == value.node_id || own.value.node_id == 0) &&
                 !value.credentials.key.empty();
    }
    if (!IsWrappingChosen() || !is_known) return LockedFileError(file);
  }
  return absl::OkStatus();
}

// All but the sealing keys.
absl::StatusOr<StoredCopy> ReadCopy(FileSystem& fs, const std::string& directory) {
  const auto damaged = [&](const char* name) {
    return absl::DataLossError(absl::StrCat(JoinPath(directory, name), " is damaged"));
  };
  StoredCopy copy;
  Credentials& credentials = copy.value.credentials;
  ASSIGN_OR_RETURN(const std::string state, ReadOptional(fs, directory, kStateFile));
  if (!state.empty() && !DecodeState(state, copy)) return damaged(kStateFile);
  ASSIGN_OR_RETURN(credentials.key, ReadOptional(fs, directory, kKeyFile));
  credentials.key = DecodePrivateKey(credentials.key);
  ASSIGN_OR_RETURN(credentials.authority, ReadOptional(fs, directory, kAuthorityFile));
  ASSIGN_OR_RETURN(credentials.certificate, ReadOptional(fs, directory, kCertificateFile));
  ASSIGN_OR_RETURN(copy.value.administrator, ReadOptional(fs, directory, kAdministratorFile));
  if (!credentials.key.empty() && !PublicKeyOf(credentials.key).ok()) return damaged(kKeyFile);
  std::string& next_key = copy.value.next_key;
  ASSIGN_OR_RETURN(next_key, ReadOptional(fs, directory, kNextKeyFile));
  next_key = DecodePrivateKey(next_key);
  if (!next_key.empty() && !PublicKeyOf(next_key).ok()) return damaged(kNextKeyFile);
  if (copy.value.has_certificate()) {
    if (!CheckCredentials(credentials).ok()) {
      credentials.key = next_key;  // the change of keys was interrupted
      if (!CheckCredentials(credentials).ok()) return damaged(kCertificateFile);
    }
    if (state.empty()) copy.value.mode = kModeEnforced;
  }
  if (next_key == credentials.key) next_key.clear();
  return copy;
}

struct SecurityFile {
  SecurityPart part;
  std::string name;
  std::string text;

  friend bool operator==(const SecurityFile&, const SecurityFile&) = default;
};

// In the order of writing. Whoever finds a certificate finds the rest, with its key in one of the two
// files for keys. A sealing key has its own file before sealing.key is replaced.
std::vector<SecurityFile> FilesOfCopy(const StoredSecurity& value, uint64_t sequence,
                                      bool changes_key) {
  std::vector<SecurityFile> files;
  const auto add = [&files](SecurityPart part, const std::string& name, const std::string& text) {
    if (!text.empty()) files.push_back({part, name, text});
  };
  for (const std::string& key : value.named_sealing_keys) {
    add(SecurityPart::kSealingKeys, SealingKeyFileName(SealingKeyId(key)), EncodeStoredKey(key));
  }
  add(SecurityPart::kSealingKeys, kSealingKeyFile, EncodeStoredKey(value.sealing_key));
  const std::string private_key = EncodePrivateKey(value.credentials.key);
  if (!changes_key) add(SecurityPart::kCredentials, kKeyFile, private_key);
  add(SecurityPart::kCredentials, kNextKeyFile, EncodePrivateKey(value.next_key));
  add(SecurityPart::kCredentials, kAuthorityFile, value.credentials.authority);
  add(SecurityPart::kCredentials, kAdministratorFile, value.administrator);
  add(SecurityPart::kState, kStateFile, EncodeState(value, sequence));
  add(SecurityPart::kCredentials, kCertificateFile, value.credentials.certificate);
  if (changes_key) add(SecurityPart::kCredentials, kKeyFile, private_key);
  return files;
}

std::vector<SecurityFile> FilesOfPart(const StoredSecurity& value, uint64_t sequence,
                                      SecurityPart part) {
  std::vector<SecurityFile> files = FilesOfCopy(value, sequence, /*changes_key=*/false);
  std::erase_if(files, [part](const SecurityFile& file) { return file.part != part; });
  return files;
}

// An operator may have put a key there under a name of their own.
absl::Status RewrapOtherFiles(FileSystem& fs, const std::string& directory) {
  for (const std::string& name : ListOrNone(fs, directory)) {
    if (!IsSealingKeyFileName(name)) continue;
    const std::string text = ReadOptional(fs, directory, name).value_or("");
    if (std::string key; DecodeSealingKey(text, key) && text != EncodeStoredKey(key))
      RETURN_IF_ERROR(WriteFileAtomically(fs, JoinPath(directory, name), EncodeStoredKey(key)));
  }
  return absl::OkStatus();
}

// Each file is replaced atomically.
absl::Status WriteCopy(FileSystem& fs, const std::string& directory, StoredSecurity value,
                       uint64_t sequence) {
  // A killed process may have left unsynced the name of a file that is skipped below.
  if (absl::Status synced = fs.SyncDir(directory); !absl::IsNotFound(synced))
    RETURN_IF_ERROR(synced);
  // An operator may have put the only copy of another key there.
  if (std::string found;
      DecodeSealingKey(ReadOptional(fs, directory, kSealingKeyFile).value_or(""), found) &&
      !value.sealing_key.empty() && found != value.sealing_key) {
    value.named_sealing_keys.insert(found);
  }
  const std::string next_key = ReadOptional(fs, directory, kNextKeyFile).value_or("");
  const bool changes_key = DecodePrivateKey(next_key) == value.credentials.key;
  for (const auto& [part, name, text] : FilesOfCopy(value, sequence, changes_key)) {
    if (ReadOptional(fs, directory, name).value_or("") == text) continue;
    RETURN_IF_ERROR(fs.CreateDir(directory));
    RETURN_IF_ERROR(fs.SyncDir(ParentPath(directory)));
    RETURN_IF_ERROR(WriteFileAtomically(fs, JoinPath(directory, name), text));
  }
  if (IsWrapping() || IsWrappingChosen()) RETURN_IF_ERROR(RewrapOtherFiles(fs, directory));
  if (next_key.empty() || !value.next_key.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(fs.Remove(JoinPath(directory, kNextKeyFile)));
  return fs.SyncDir(directory);
}

}  // namespace

std::vector<std::string> StoredSecurity::OtherSealingKeys() const {
  std::vector<std::string> others(named_sealing_keys.begin(), named_sealing_keys.end());
  std::erase(others, sealing_key);
  return others;
}

std::string SealingKeyFileName(const std::string& key_id) {
  return absl::StrCat(kNamedKeyPrefix, key_id, kNamedKeySuffix);
}

std::string ParseSealingKey(const std::string& text) {
  std::string key;
  return DecodeSealingKey(text, key) ? key : "";
}

std::string EncodeSealingKey(const std::string& key) {
  if (key.empty()) return "";
  return WithChecksum(absl::StrCat(kSealingKeyTitle, absl::BytesToHexString(key), "\n"));
}

absl::StatusOr<Credentials> ReadCredentials(FileSystem& fs, const std::string& directory) {
  Credentials credentials;
  for (const auto& [name, text] : {std::pair{kAuthorityFile + 0, &credentials.authority},
                                   {kCertificateFile, &credentials.certificate},
                                   {kKeyFile, &credentials.key}}) {
    ASSIGN_OR_RETURN(*text, ReadFile(fs, JoinPath(directory, name), kSecurityFileBytesMax));
  }
  if (ParseWrappedFile(credentials.key).has_value()) {
    return InvalidArgument(absl::StrCat(
        directory,
        " holds the wrapped key of a machine; use a directory from 'ballast credentials'"));
  }
  if (const absl::Status status = CheckCredentials(credentials); !status.ok()) {
    return InvalidArgument(
        absl::StrCat("the credentials in ", directory, " are invalid: ", status.message()));
  }
  return credentials;
}

absl::StatusOr<std::unique_ptr<SecurityStore>> SecurityStore::Open(
    FileSystem& fs, std::vector<std::string> directories) {
  std::string cluster_id;
  std::string cluster_directory;  // the first that names it
  absl::Status copy_damage;
  absl::Status key_damage;
  const auto rank = [](const StoredCopy& copy) {
    return std::tuple(copy.value.has_certificate(), copy.sequence,
                      !copy.value.credentials.key.empty());
  };
  StoredCopy newest;
  std::vector<SealingKeyFiles> all_keys;
  SealingKeyFiles newest_keys;
  for (const std::string& directory : directories) {
    absl::StatusOr<StoredCopy> copy = ReadCopy(fs, directory);
    copy_damage.Update(copy.status());
    const std::string named = copy.ok() ? copy->value.cluster_id : "";
    if (cluster_id.empty()) std::tie(cluster_id, cluster_directory) = std::tie(named, directory);
    if (!named.empty() && named != cluster_id) {
      return absl::FailedPreconditionError(
          absl::StrCat(directory, " belongs to a different store than ", cluster_directory));
    }
    const bool newer = copy.ok() && rank(*copy) > rank(newest);
    if (newer) newest = *std::move(copy);
    SealingKeyFiles& keys = all_keys.emplace_back();
    key_damage.Update(ReadSealingKeys(fs, directory, keys));
    if (!keys.present.empty() && (newer || newest_keys.present.empty())) newest_keys = keys;
  }
  absl::Status damage;
  if (newest.value == StoredSecurity()) damage.Update(copy_damage);
  if (newest_keys.present.empty()) damage.Update(key_damage);
  newest.value.sealing_key = newest_keys.present;
  for (const SealingKeyFiles& keys : all_keys) {
    if (!keys.IsRelatedTo(newest_keys)) {
      return absl::FailedPreconditionError(absl::StrCat(
          keys.directory, " has a different sealing.key than ", newest_keys.directory));
    }
    newest.value.named_sealing_keys.insert(keys.named.begin(), keys.named.end());
    if (!keys.present.empty() && keys.present != newest_keys.present) {
      newest.value.named_sealing_keys.insert(keys.present);
    }
  }
  for (const std::string& directory : directories)
    RETURN_IF_ERROR(CheckNotLocked(fs, directory, newest));
  RETURN_IF_ERROR(damage);

  auto store = std::unique_ptr<SecurityStore>(new SecurityStore(fs, std::move(directories)));
  absl::MutexLock write_lock(&store->write_mu_);
  absl::MutexLock lock(&store->mu_);
  store->last_sequence_ = store->sequence_ = newest.sequence;
  store->value_ = std::move(newest.value);
  return store;
}

StoredSecurity SecurityStore::Get() const {
  absl::MutexLock lock(&mu_);
  return value_;
}

absl::Status SecurityStore::Update(const Change& change) { return Write(change, false); }

absl::Status SecurityStore::UpdateAnyway(const Change& change) { return Write(change, true); }

absl::Status SecurityStore::CheckDirectoryIsFree(const std::string& directory) const {
  // Damaged files are replaced, as at a start.
  const StoredSecurity found = ReadCopy(fs_, directory).value_or(StoredCopy()).value;
  SealingKeyFiles keys;
  ReadSealingKeys(fs_, directory, keys).IgnoreError();
  const StoredSecurity own = Get();
  const auto holder = [](const StoredSecurity& stored) {
    return ReadCertificate(stored.credentials.certificate).value_or(CertificateInfo()).holder.id;
  };
  // A disk that was away during a rotation has this machine's previous keys.
  const bool same_holder = found.credentials.key.empty() ||
                           found.credentials.key == own.credentials.key ||
                           (found.has_certificate() && holder(found) == holder(own));
  const bool known_key = CheckNotLocked(fs_, directory, {own, UINT64_MAX}).ok() &&
                         (keys.present.empty() || keys.present == own.sealing_key ||
                          own.named_sealing_keys.contains(keys.present));
  if (!same_holder || !known_key) {
    return absl::FailedPreconditionError(
        absl::StrCat(directory, " holds the keys of another store or machine"));
  }
  return absl::OkStatus();
}

absl::Status SecurityStore::AddDirectory(const std::string& directory) {
  absl::MutexLock write_lock(&write_mu_);
  if (!absl::c_linear_search(directories_, directory)) directories_.push_back(directory);
  absl::ReleasableMutexLock lock(&mu_);
  const uint64_t sequence = sequence_;
  lock.Release();
  return WriteIfPresent(directory, Get(), sequence);
}

void SecurityStore::SetDisks(std::optional<Disks> disks) {
  absl::MutexLock write_lock(&write_mu_);
  disks_ = std::move(disks);
}

bool SecurityStore::IsCurrent(const std::string& directory, SecurityPart part) const {
  absl::MutexLock lock(&mu_);
  const auto found = current_.find(directory);
  return (found != current_.end() && found->second.contains(part)) ||
         FilesOfPart(value_, sequence_, part).empty();
}

absl::Status SecurityStore::Compare(FileSystem& fs, const std::string& directory,
                                    SecurityPart part) const {
  absl::ReleasableMutexLock lock(&mu_);
  const std::vector<SecurityFile> files = FilesOfPart(value_, sequence_, part);
  lock.Release();
  for (const SecurityFile& file : files) {
    ASSIGN_OR_RETURN(const std::string text, ReadOptional(fs, directory, file.name));
    if (text != file.text) {
      return absl::DataLossError(
          absl::StrCat(JoinPath(directory, file.name), text.empty() ? " is missing" : " differs"));
    }
  }
  return absl::OkStatus();
}

absl::Status SecurityStore::Refresh(FileSystem& fs, const std::string& directory,
                                    SecurityPart part) {
  const auto was_current = [&] {
    absl::MutexLock lock(&mu_);
    return current_[directory].contains(part);
  };
  // Without the lock, so that a slow disk delays no change.
  if (Compare(fs, directory, part).ok() && was_current()) return absl::OkStatus();

  absl::MutexLock write_lock(&write_mu_);
  if (disks_.has_value()) RETURN_IF_ERROR(disks_->check_present(directory));
  if (!absl::c_linear_search(directories_, directory)) directories_.push_back(directory);
  absl::Status found = Compare(fs, directory, part);
  if (absl::IsUnavailable(found))
    return found;  // a lack of descriptors says nothing about the copy
  if (!found.ok()) {
    absl::ReleasableMutexLock lock(&mu_);
    const bool damaged = current_[directory].erase(part) > 0;
    const uint64_t sequence = sequence_;
    lock.Release();
    if (damaged) LogWarning("security.copy_damaged", {{"error", found.message()}});
    RETURN_IF_ERROR(WriteCopy(fs, directory, Get(), sequence));
  }
  // An earlier attempt may have failed between its rename and its sync.
  if (absl::Status synced = fs.SyncDir(directory); !absl::IsNotFound(synced))
    RETURN_IF_ERROR(synced);
  absl::MutexLock lock(&mu_);
  current_[directory].insert(part);
  return absl::OkStatus();
}

absl::Status SecurityStore::CheckRequiredCopies() {
  absl::MutexLock write_lock(&write_mu_);
  for (const std::string& directory : directories_) {
    const auto is_current = [&](SecurityPart part) { return IsCurrent(directory, part); };
    if (!absl::c_all_of(kSecurityParts, is_current) &&
        (!disks_.has_value() || disks_->is_required(directory))) {
      return absl::FailedPreconditionError(
          absl::StrCat("the new keys cannot be written to ", directory,
                       "; free space on that disk, repair it or unmount it"));
    }
  }
  return absl::OkStatus();
}

absl::Status SecurityStore::WriteIfPresent(const std::string& directory,
                                           const StoredSecurity& value, uint64_t sequence) {
  if (!disks_.has_value()) return WriteCopy(fs_, directory, value, sequence);
  RETURN_IF_ERROR(disks_->check_present(directory));
  return WriteCopy(*disks_->fs, directory, value, sequence);
}

absl::StatusOr<std::string> SecurityStore::EnsureKey() {
  RETURN_IF_ERROR(Update([](StoredSecurity& stored) {
    if (stored.credentials.key.empty()) stored.credentials.key = GenerateKey();
  }));
  return PublicKeyOf(Get().credentials.key);
}

absl::Status SecurityStore::Write(const Change& change, bool anyway) {
  absl::MutexLock write_lock(&write_mu_);
  absl::ReleasableMutexLock reading(&mu_);
  const StoredSecurity before = value_;
  const uint64_t sequence_before = sequence_;
  reading.Release();
  StoredSecurity after = before;
  change(after);
  after.named_sealing_keys.insert(before.named_sealing_keys.begin(),
                                  before.named_sealing_keys.end());
  if (!before.sealing_key.empty() && after.sealing_key != before.sealing_key) {
    after.named_sealing_keys.insert(before.sealing_key);
  }
  if (after == before && durable_) return absl::OkStatus();
  const uint64_t sequence = after == before ? sequence_before : ++last_sequence_;
  absl::Status failure;
  std::vector<std::string> written;
  for (const std::string& directory : directories_) {
    const absl::Status status = WriteIfPresent(directory, after, sequence);
    if (status.ok()) written.push_back(directory);
    failure.Update(status);
  }
  durable_ = directories_.empty() || !written.empty();
  if (durable_ && !failure.ok() && !disks_.has_value()) {
    LogWarning("security.copy_not_written", {{"error", failure.message()}});
  }
  if (!durable_ && !anyway) return failure;
  // In one step, so that no copy counts as current while a key that it lacks is in use.
  absl::MutexLock lock(&mu_);
  for (const SecurityPart part : kSecurityParts) {
    if (FilesOfPart(before, sequence_before, part) != FilesOfPart(after, sequence, part)) {
      for (auto& [directory, parts] : current_) parts.erase(part);
    }
    for (const std::string& directory : written) current_[directory].insert(part);
  }
  value_ = std::move(after);
  sequence_ = sequence;
  return durable_ ? absl::OkStatus() : failure;
}

const std::string& NewestKey(const StoredSecurity& stored) {
  return stored.next_key.empty() ? stored.credentials.key : stored.next_key;
}

absl::StatusOr<std::string> WrapSealingKey(const std::string& sealing_key,
                                           const std::string& wrapping_key,
                                           const std::string& public_key) {
  ASSIGN_OR_RETURN(const std::string shared, AgreeOnKey(wrapping_key, public_key));
  return Seal(shared, kWrappedKeyContext, sealing_key);
}

absl::StatusOr<std::string> UnwrapSealingKey(const std::string& wrapped,
                                             const std::string& wrapping_public_key,
                                             const StoredSecurity& stored) {
  ASSIGN_OR_RETURN(const std::string shared, AgreeOnKey(NewestKey(stored), wrapping_public_key));
  absl::StatusOr<std::string> key = Unseal(shared, kWrappedKeyContext, wrapped);
  if (key.ok() && key->size() == kSealingKeyBytes) return key;
  return absl::DataLossError("the new sealing key was not encrypted for this server's key");
}

absl::Status AdoptCertificates(const v1::Certificates& certificates, StoredSecurity& stored) {
  Credentials credentials = {.authority = certificates.authority(),
                             .certificate = certificates.own(),
                             .key = stored.next_key};
  if (!stored.next_key.empty() && CheckCredentials(credentials).ok()) {
    stored.next_key.clear();
  } else {
    credentials.key = stored.credentials.key;
    RETURN_IF_ERROR(CheckCredentials(credentials));
  }
  stored.credentials = std::move(credentials);
  stored.administrator = certificates.administrator();
  return absl::OkStatus();
}

bool NeedsNewCertificate(const v1::RotationOrder& order, const StoredSecurity& stored) {
  if (order.phase() < v1::ROTATION_PHASE_SWITCHING) return false;
  const auto authorities = ReadAuthorities(order.authorities());
  const auto own = ReadCertificate(stored.credentials.certificate);
  return authorities.ok() && own.ok() && own->authority_id != authorities->back().id;
}

absl::Status AdoptAuthorities(const v1::RotationOrder& order, StoredSecurity& stored) {
  if (order.phase() == v1::ROTATION_PHASE_PREPARING) {
    if (stored.next_key.empty()) stored.next_key = GenerateKey();
    if (!stored.sealing_key.empty()) stored.named_sealing_keys.insert(stored.sealing_key);
    return absl::OkStatus();
  }
  Credentials credentials = stored.credentials;
  credentials.authority = order.authorities();
  if (!CheckCredentials(credentials).ok() || NeedsNewCertificate(order, stored)) {
    return absl::FailedPreconditionError(
        "this server's certificate is not from the authority that the cluster expects");
  }
  stored.credentials = std::move(credentials);
  return absl::OkStatus();
}

absl::Status AdoptSealingKey(const v1::RotationOrder& order, StoredSecurity& stored) {
  if (order.phase() < v1::ROTATION_PHASE_RETIRING || order.wrapped_sealing_key().empty()) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::string key, UnwrapSealingKey(order.wrapped_sealing_key(),
                                                           order.wrapping_public_key(), stored));
  stored.named_sealing_keys.insert(key);
  if (order.phase() == v1::ROTATION_PHASE_SEALING) stored.sealing_key = key;
  return absl::OkStatus();
}

void AdoptFirstSealingKey(const v1::GetTrustResponse& trust, StoredSecurity& stored) {
  if (trust.offered_sealing_key().size() == kSealingKeyBytes) {
    stored.named_sealing_keys.insert(trust.offered_sealing_key());
  }
  for (const std::string& key : stored.named_sealing_keys) {
    if (Unseal(key, kAuthorityKeyContext, trust.sealed_authority_key()).ok())
      stored.sealing_key = key;
  }
}

}  // namespace ballast::security
