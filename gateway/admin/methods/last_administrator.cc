// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/last_administrator.h"

#include <vector>

#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/s3/api/rights.h"
#include "gateway/s3/policy/evaluator.h"

namespace ballast::admin {
namespace {

// Whether the key can give any right to another.
bool CanAdminister(const Call& call, s3::Rights& rights, const client::AccessKey& key) {
  if (key.secret.empty()) return false;
  const absl::StatusOr<s3::iam::Principal> principal =
      rights.IdentifyKey(key, RealClock().WallNow());
  if (!principal.ok()) return false;
  return KeyOf(*principal) == api::Access::KEY_UNRESTRICTED ||
         (!principal->narrowed() &&
          s3::iam::EvaluateAdmin(*principal, "admin:*", call.grant.context).allowed);
}

}  // namespace

std::string KeyBehindCall(const Call& call) {
  const auto& caller = call.grant.principal;
  return caller != nullptr && caller->in_session ? caller->session_key_id : call.access_key_id;
}

absl::Status CheckAdministratorRemains(Call& call,
                                       absl::FunctionRef<void(client::AccessKey&)> change) {
  if (KeyBehindCall(call).empty()) return absl::OkStatus();
  s3::Rights rights(call.client);
  client::AccessKeys keys(call.client);
  // Usually the caller remains, which saves the listing.
  if (absl::StatusOr<client::AccessKey> own = keys.Get(KeyBehindCall(call)); own.ok()) {
    change(*own);
    if (CanAdminister(call, rights, *own)) return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::vector<client::AccessKey> all, keys.List());
  bool loses_one = false;
  std::vector<client::AccessKey> afterwards = all;
  for (size_t i = 0; i < all.size(); ++i) {
    change(afterwards[i]);
    loses_one |= afterwards[i] != all[i] && CanAdminister(call, rights, all[i]);
  }
  if (!loses_one) return absl::OkStatus();
  for (const client::AccessKey& key : afterwards) {
    if (CanAdminister(call, rights, key)) return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      "no access key could administer the store afterwards; create another key with full access "
      "first, and use that one");
}

absl::Status CheckAdministratorRemains(Call& call, const std::string& user) {
  return CheckAdministratorRemains(
      call, [&user](client::AccessKey& key) { key.disabled |= !user.empty() && key.user == user; });
}

}  // namespace ballast::admin
