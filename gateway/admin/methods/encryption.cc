// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/call.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/admin/message_json.h"
#include "gateway/s3/crypto/cipher.h"
#include "gateway/s3/crypto/key_ring.h"
#include "gateway/s3/model/key_ring_store.h"
#include "protos/admin_s3.pb.h"

namespace ballast::admin {
namespace {

bool UsesKeyFile(const s3::crypto::WrappedRing& ring) {
  return ring.master_source == s3::crypto::MasterKey::Source::kKeyFile;
}

api::KeyRing RingMessage(const s3::crypto::WrappedRing& ring, bool verified) {
  api::KeyRing message;
  message.mutable_master_key()->set_source(UsesKeyFile(ring) ? "key_file" : "sealing_key");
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

absl::StatusOr<std::vector<s3::crypto::Key>> KeysIn(const api::KeyFile& file) {
  auto keys = s3::crypto::ParseKeyFile(file.content());
  if (keys.ok() && !keys->empty()) return keys;
  return absl::FailedPreconditionError(absl::StrCat(
      "cannot use the encryption key file ", KeyFileName(file), ": ", keys.status().message()));
}

// Unlike an endpoint, this does not fall back on the sealing key, so that it can verify a copy of that.
absl::Status CheckKeyFile(const api::KeyFile& file, const s3::crypto::WrappedRing& ring) {
  ASSIGN_OR_RETURN(const std::vector<s3::crypto::Key> keys, KeysIn(file));
  for (const s3::crypto::Key& key : keys) {
    if (key.Fingerprint() == ring.master_fingerprint) return ring.Open(key).status();
  }
  return absl::FailedPreconditionError(
      absl::StrCat("the key file ", KeyFileName(file), " does not hold the master key"));
}

absl::StatusOr<api::KeyRing> GetEncryption(Call& call, const api::GetEncryptionRequest& request) {
  s3::KeyRingStore store(call.client, "");
  ASSIGN_OR_RETURN(const std::optional<s3::crypto::WrappedRing> ring, store.Describe());
  if (!ring.has_value()) return api::KeyRing();
  if (UsesKeyFile(*ring) && !request.has_key_file()) return RingMessage(*ring, /*verified=*/false);
  const absl::Status opens =
      request.has_key_file() ? CheckKeyFile(request.key_file(), *ring) : store.CheckOpens(*ring);
  api::KeyRing message = RingMessage(*ring, opens.ok());
  if (!opens.ok()) *message.mutable_error() = ToError(opens);
  return message;
}

absl::StatusOr<api::KeyRing> RotateEncryption(Call& call,
                                              const api::RotateEncryptionRequest& request) {
  std::optional<s3::KeyRingStore> store;
  if (request.has_key_file()) {
    ASSIGN_OR_RETURN(std::vector<s3::crypto::Key> keys, KeysIn(request.key_file()));
    store.emplace(call.client, KeyFileName(request.key_file()), std::move(keys));
  } else {
    store.emplace(call.client, "");
  }
  ASSIGN_OR_RETURN(const s3::crypto::WrappedRing ring, store->Rotate(request.to_sealing_key()));
  api::KeyRing message = RingMessage(ring, /*verified=*/true);
  if (ring.entries.size() == s3::crypto::kRingKeysMax)
    message.add_warnings("the ring is full: a rotation now wraps it anew, but adds no key");
  if (request.to_sealing_key()) {
    message.add_warnings(
        "the master key is now this store's present DISK/security/sealing.key; back that file up, "
        "and do not replace it with an older copy");
  }
  return message;
}

}  // namespace

void AddEncryptionMethods(Handlers& handlers) {
  handlers.Add(GetEncryption);
  handlers.Add(RotateEncryption);
}

}  // namespace ballast::admin
