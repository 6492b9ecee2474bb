// SPDX-License-Identifier: Apache-2.0
#include "client/admin/sealing_key_copies.h"

#include "client/admin/findings.h"
#include "client/admin/records.h"
#include "client/admin/sealing_keys.h"
#include "common/security/crypto.h"
#include "common/types/error.h"

namespace ballast::client {
namespace {

constexpr absl::string_view kSealingKeyCopyDirectory = "sealing_key_copies";

}  // namespace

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
