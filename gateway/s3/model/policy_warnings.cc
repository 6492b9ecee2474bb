// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/policy_warnings.h"

#include <string>

#include "client/admin/users.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "gateway/s3/policy/policy.h"

namespace ballast::s3 {
namespace {

void WarnIfRefused(absl::string_view kind, const std::string& name, const std::string& policy) {
  if (policy.empty()) return;
  const absl::Status status = iam::ParsePolicy(policy, kind == "bucket" ? name : "").status();
  if (status.ok()) return;
  LogWarning("s3.ineffective_deny",
             {{"policy_of", kind}, {"name", name}, {"problem", status.message()}});
}

}  // namespace

absl::Status WarnOfIneffectiveDenies(client::Client& client, Buckets& buckets) {
  const auto warn = [](const Bucket& bucket) {
    WarnIfRefused("bucket", bucket.name, bucket.policy);
    return false;
  };
  RETURN_IF_ERROR(buckets.SelectUnlessPlain(warn).status());
  ASSIGN_OR_RETURN(const auto users, client::Users(client).List());
  for (const client::User& user : users) WarnIfRefused("user", user.name, user.policy);
  return absl::OkStatus();
}

}  // namespace ballast::s3
