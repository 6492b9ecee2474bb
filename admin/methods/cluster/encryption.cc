// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/call.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "admin/message_json.h"
#include "catalog/keys/envelope.h"
#include "catalog/keys/key_ring_store.h"
#include "catalog/keys/vault/keys.h"
#include "catalog/keys/wrapped_nodes.h"
#include "common/base/status_macros.h"
#include "protos/admin_s3.pb.h"

namespace ballast::admin {
namespace {

bool UsesKeyFile(const s3::crypto::WrappedRing& ring) {
  return ring.master_source == s3::crypto::MasterKey::Source::kKeyFile;
}

bool UsesVault(const s3::crypto::WrappedRing& ring) {
  return ring.master_source == s3::crypto::MasterKey::Source::kVault;
}

// It shares the endpoint's login to Vault, but not its key files.
s3::KeyRingStore RingStoreWith(Call& call, s3::KeyFiles files = {"", ""}) {
  return {call.client, std::move(files),
          call.key_ring == nullptr ? nullptr : call.key_ring->vault_keys()};
}

api::KeyRing RingMessage(const s3::crypto::WrappedRing& ring, bool verified) {
  api::KeyRing message;
  message.mutable_master_key()->set_source(UsesKeyFile(ring) ? "key_file" : "sealing_key");
  if (UsesVault(ring)) {
    message.mutable_master_key()->set_source("vault");
    message.mutable_master_key()->set_vault_key(ring.in_vault.transit_key);
  }
  message.mutable_master_key()->set_fingerprint(ring.master_fingerprint);
  message.mutable_master_key()->set_verified(verified);
  for (const s3::crypto::WrappedRing::Entry& entry : ring.entries) {
    api::KeyRing::Key& key = *message.add_ring_keys();
    key.set_id(entry.id);
    key.set_created_unix_ms(entry.created_unix_ms);
    key.set_current(&entry == &ring.entries.back());
  }
  return message;
}

std::string KeyFileName(const api::KeyFile& file) {
  return file.name().empty() ? "of the request" : file.name();
}

absl::StatusOr<std::vector<s3::crypto::FileKey>> KeysIn(const api::KeyFile& file) {
  auto keys = s3::crypto::ParseFileKeys(file.content());
  if (keys.ok() && !keys->empty()) return keys;
  return absl::FailedPreconditionError(absl::StrCat(
      "cannot use the encryption key file ", KeyFileName(file), ": ", keys.status().message()));
}

// Unlike an endpoint, this does not fall back on the sealing key, so that it can verify a copy of that.
absl::Status CheckKeyFile(Call& call, const api::KeyFile& file,
                          const s3::crypto::WrappedRing& ring) {
  ASSIGN_OR_RETURN(const std::vector<s3::crypto::FileKey> keys, KeysIn(file));
  s3::KeyRingStore store = RingStoreWith(call, s3::KeyFiles::Given(KeyFileName(file), keys));
  if (UsesVault(ring)) {
    RETURN_IF_ERROR(store.CheckOpens(ring));
    return store.named_keys().CheckAll(&call.cancel);
  }
  for (const s3::crypto::FileKey& one : keys) {
    if (one.key.Fingerprint() != ring.master_fingerprint) continue;
    RETURN_IF_ERROR(ring.Open(one.key).status());
    if (!UsesKeyFile(ring)) return absl::OkStatus();
    return store.named_keys().CheckAll(&call.cancel);
  }
  return absl::FailedPreconditionError(
      absl::StrCat("the key file ", KeyFileName(file), " does not hold the master key"));
}

absl::StatusOr<api::KeyRing> DescribeKeyRing(Call& call, const api::GetEncryptionRequest& request) {
  s3::KeyRingStore store = RingStoreWith(call);
  ASSIGN_OR_RETURN(const std::optional<s3::crypto::WrappedRing> ring, store.Describe());
  if (!ring.has_value()) return api::KeyRing();
  // Only an endpoint has the store's key file.
  s3::KeyRingStore* const opener = UsesKeyFile(*ring) ? call.key_ring : &store;
  if (opener == nullptr && !request.has_key_file()) return RingMessage(*ring, /*verified=*/false);
  absl::Status opens = request.has_key_file() ? CheckKeyFile(call, request.key_file(), *ring)
                                              : opener->CheckOpens(*ring);
  if (opens.ok() && UsesVault(*ring)) opens = store.vault_keys()->Check(ring->in_vault.transit_key);
  api::KeyRing message = RingMessage(*ring, opens.ok());
  if (!opens.ok()) *message.mutable_error() = ToError(s3::vault::AsKeyError(opens));
  return message;
}

absl::StatusOr<api::KeyRing> GetEncryption(Call& call, const api::GetEncryptionRequest& request) {
  ASSIGN_OR_RETURN(api::KeyRing message, DescribeKeyRing(call, request));
  if (message.has_master_key() && !message.master_key().has_vault_key()) {
    if (const auto names = RingStoreWith(call).vault_keys()->Names();
        names.ok() && !names->empty()) {
      message.add_warnings(
          "Vault does not protect SSE-S3; see 'ballast encryption rotate --to-vault'");
    }
  }
  ASSIGN_OR_RETURN(const auto nodes, client::ReadWrappedNodes(call.client, &call.cancel));
  if (nodes.wanted && nodes.unwrapped.empty()) message.set_sealing_key_is_wrapped(true);
  return message;
}

s3::NamedKeys::Move MoveOf(const api::RotateEncryptionRequest& request) {
  using Move = s3::NamedKeys::Move;
  if (request.to_vault()) return Move::kToVault;
  if (request.from_vault()) return Move::kToFiles;
  return request.has_key_file() ? Move::kWithinFiles : Move::kWithinVault;
}

// Of the endpoint's keys, it takes only the present master key: other endpoints may lack the rest.
absl::StatusOr<s3::KeyFiles> KeysOfRotation(Call& call,
                                            const api::RotateEncryptionRequest& request) {
  if (request.has_key_file()) {
    ASSIGN_OR_RETURN(std::vector<s3::crypto::FileKey> keys, KeysIn(request.key_file()));
    return s3::KeyFiles::Given(KeyFileName(request.key_file()), std::move(keys));
  }
  const s3::KeyFiles none("", "");
  if (call.key_ring == nullptr || request.to_vault()) return none;
  ASSIGN_OR_RETURN(const auto ring, call.key_ring->Describe());
  if (!ring.has_value()) {
    ASSIGN_OR_RETURN(const auto in_vault, call.key_ring->vault_keys()->Names());
    return in_vault.empty() ? call.key_ring->files() : none;
  }
  if (!UsesKeyFile(*ring)) return none;
  ASSIGN_OR_RETURN(const std::vector<s3::crypto::FileKey> own, call.key_ring->files().Keys());
  for (const s3::crypto::FileKey& one : own) {
    if (one.key.Fingerprint() == ring->master_fingerprint)
      return s3::KeyFiles::Given("the server's key file", {one});
  }
  return none;
}

absl::StatusOr<api::KeyRing> RewrapAll(Call& call, const api::RotateEncryptionRequest& request) {
  ASSIGN_OR_RETURN(s3::KeyFiles files, KeysOfRotation(call, request));
  s3::KeyRingStore store = RingStoreWith(call, std::move(files));
  ASSIGN_OR_RETURN(const auto before, store.Describe());
  if (request.to_sealing_key() &&
      (!before.has_value() || UsesKeyFile(*before) || UsesVault(*before))) {
    return absl::FailedPreconditionError(
        "the sealing key is on the store's disks, so it cannot become the master key; "
        "--to-sealing-key only replaces an earlier sealing key");
  }
  if (before.has_value()) RETURN_IF_ERROR(store.CheckOpens(*before));
  // Replacing a key of the file must not take the ring out of Vault.
  const bool stays = before.has_value() && UsesVault(*before) && !request.from_vault();
  ASSIGN_OR_RETURN(const auto warnings, store.named_keys().Rewrap(MoveOf(request)));
  ASSIGN_OR_RETURN(const s3::crypto::WrappedRing ring,
                   request.to_vault() || stays
                       ? store.RotateTo(s3::crypto::MasterKey::Source::kVault)
                       : store.Rotate(request.to_sealing_key()));
  api::KeyRing message = RingMessage(ring, /*verified=*/true);
  for (const std::string& warning : warnings) message.add_warnings(warning);
  if (ring.entries.size() == s3::crypto::kRingKeysMax)
    message.add_warnings("the ring is full: a rotation now wraps it anew, but adds no key");
  if (request.to_sealing_key()) {
    message.add_warnings(
        "the master key is now the present security/sealing.key on the disks; back that file up, "
        "and do not replace it with an older copy");
  } else if (before.has_value() && before->master_source != ring.master_source &&
             before->master_source == s3::crypto::MasterKey::Source::kSealingKey) {
    message.add_warnings(
        "logs and backups on the disks still have the ring under the sealing key; replace that key "
        "with 'ballast secure --rotate', and then move its file off the disks");
  }
  return message;
}

absl::StatusOr<api::KeyRing> RotateEncryption(Call& call,
                                              const api::RotateEncryptionRequest& request) {
  if (request.to_vault() && (request.from_vault() || request.to_sealing_key())) {
    return absl::InvalidArgumentError("--to-vault excludes --from-vault and --to-sealing-key");
  }
  if (request.from_vault() && !request.has_key_file()) {
    return absl::InvalidArgumentError("--from-vault needs --encryption-key-file");
  }
  absl::StatusOr<api::KeyRing> ring = RewrapAll(call, request);
  if (absl::IsUnimplemented(ring.status())) {
    return absl::FailedPreconditionError(
        "the store has no key ring yet; name its master key with --encryption-key-file");
  }
  RETURN_IF_ERROR(s3::vault::AsKeyError(ring.status()));
  return ring;
}

absl::StatusOr<api::ListKmsKeysResponse> ListKmsKeys(Call& call, const api::ListKmsKeysRequest&) {
  s3::KeyRingStore keyless(call.client, "");
  s3::KeyRingStore& store = call.key_ring == nullptr ? keyless : *call.key_ring;
  ASSIGN_OR_RETURN(const auto keys, store.named_keys().List(&call.cancel));
  api::ListKmsKeysResponse response;
  for (const auto& [name, listed] : keys) {
    api::ListKmsKeysResponse::Key& key = *response.add_keys();
    key.set_name(name);
    key.set_created_unix_ms(listed.created_unix_ms);
    key.set_is_default(listed.is_default);
    key.set_problem(std::string(listed.usable.message()));
    key.set_source(listed.in_vault ? "vault" : "key_file");
    key.set_master_key(listed.master);
  }
  return response;
}

absl::StatusOr<api::CreateKmsKeyResponse> CreateKmsKey(Call& call,
                                                       const api::CreateKmsKeyRequest& request) {
  s3::KeyRingStore keyless(call.client, "");
  if (call.key_ring == nullptr) {
    ASSIGN_OR_RETURN(const std::vector<std::string> names, keyless.vault_keys()->Names());
    if (names.empty()) {
      return absl::FailedPreconditionError(
          "only an S3 endpoint has the master keys; use --endpoint");
    }
  }
  s3::KeyRingStore& store = call.key_ring == nullptr ? keyless : *call.key_ring;
  const absl::Status created = s3::vault::AsKeyError(store.named_keys().Create(request.name()));
  if (absl::IsUnimplemented(created)) return absl::FailedPreconditionError(created.message());
  RETURN_IF_ERROR(created);
  return api::CreateKmsKeyResponse();
}

}  // namespace

void AddEncryptionMethods(Handlers& handlers) {
  handlers.Add(GetEncryption, RotateEncryption, ListKmsKeys, CreateKmsKey);
}

}  // namespace ballast::admin
