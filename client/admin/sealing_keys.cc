// SPDX-License-Identifier: Apache-2.0
#include "client/admin/sealing_keys.h"

#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/base/status_macros.h"
#include "common/rpc/shardctl_client.h"
#include "common/security/crypto.h"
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

}  // namespace ballast::client
