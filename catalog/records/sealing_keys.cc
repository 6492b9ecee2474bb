// SPDX-License-Identifier: Apache-2.0
#include "catalog/records/sealing_keys.h"

#include <utility>

#include "absl/time/time.h"
#include "catalog/records/records.h"
#include "client/health/findings.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/types/error.h"
#include "protos/cluster_service.pb.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kSealingKeyWait = absl::Seconds(3);

std::optional<SealingKeys::Opened> OpenWithAny(SealingKeys::Keys keys, absl::string_view context,
                                               absl::string_view sealed) {
  keys.others.insert(keys.others.begin(), keys.current);
  for (const std::string& key : keys.others) {
    if (auto plain = security::Unseal(key, context, sealed); plain.ok()) {
      return SealingKeys::Opened{.plain = *std::move(plain), .key = key};
    }
  }
  return std::nullopt;
}

constexpr absl::string_view kSealingKeyCopyDirectory = "sealing_key_copies";

}  // namespace

absl::StatusOr<SealingKeys::Keys> SealingKeys::Fetch() {
  const auto response = client_.controller().Call<v1::GetSealingKeyResponse>(
      v1::GetSealingKeyRequest(), kSealingKeyWait);
  if (absl::IsNotFound(response.status())) {
    if (client_.cluster().security_mode() < v1::SECURITY_MODE_ENFORCED) return Known();
    return absl::UnavailableError("the controller has not obtained the sealing key yet");
  }
  RETURN_IF_ERROR(response.status());
  if (response->key().size() != security::kSealingKeyBytes) {
    return absl::DataLossError("the controller returned an invalid sealing key");
  }
  absl::MutexLock lock(&mu_);
  known_.current = response->key();
  known_.others.assign(response->other_keys().begin(), response->other_keys().end());
  return known_;
}

SealingKeys::Keys SealingKeys::Known() {
  absl::MutexLock lock(&mu_);
  return known_;
}

bool SealingKeys::HasAny() { return !Known().current.empty(); }

absl::StatusOr<std::optional<SealingKeys::Opened>> SealingKeys::Open(absl::string_view context,
                                                                     absl::string_view sealed) {
  if (std::optional<Opened> opened = OpenWithAny(Known(), context, sealed)) return opened;
  ASSIGN_OR_RETURN(Keys keys, Fetch());
  return OpenWithAny(std::move(keys), context, sealed);
}

absl::Status RecordSealingKeyCopy(Client& client, const std::string& key_id) {
  const absl::Status status =
      Records(client, kSealingKeyCopyDirectory).Write(key_id, nlohmann::json::object(), 0);
  return ReasonOf(status) == v1::REASON_GENERATION_MISMATCH ? absl::OkStatus() : status;
}

std::optional<v1::Finding> FindUncopiedSealingKey(Client& client, Cancellation* cancel) {
  const absl::StatusOr<SealingKeys::Keys> keys = SealingKeys(client).Fetch();
  if (!keys.ok() || keys->current.empty()) return std::nullopt;
  const auto record =
      Records(client, kSealingKeyCopyDirectory).Read(security::SealingKeyId(keys->current), cancel);
  if (!absl::IsNotFound(record.status())) return std::nullopt;
  return MakeFinding(v1::Finding::CODE_SEALING_KEY_NOT_COPIED, v1::Finding::SEVERITY_NOTICE, {},
                     "the sealing key is only on the store's disks, and backups do not contain it",
                     {"copy it to a safe place", "ballast sealing-key export FILE"});
}

}  // namespace ballast::client
