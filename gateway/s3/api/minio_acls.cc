// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/minio_acls.h"

#include <nlohmann/json.hpp>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "client/admin/records.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/object_facts.h"

namespace ballast::s3 {
namespace {

// See docs/internals/formats/start_records.md. A damaged record opens nothing.
absl::StatusOr<bool> ReplacesMinio(client::Client& client) {
  const client::Records records(client, "start");
  const absl::StatusOr<client::Records::Record> root = records.Read("root_key");
  if (root.ok()) {
    const auto fields = nlohmann::json::parse(root->text, nullptr, /*allow_exceptions=*/false);
    if (!fields.is_object() || fields.contains("id")) return true;
  }
  absl::Status status = root.status();
  if (status.ok() || absl::IsNotFound(status)) status = records.Read("minio_conversion").status();
  if (absl::IsNotFound(status)) return false;
  if (status.ok() || client::IsUnreadableRecord(status)) return true;
  return status;
}

// This shows what the caller means, and gives no right: whoever may set an ACL may set a policy.
bool IsFromBallast(const Call& call) {
  const Request& request = call.received;
  // The console, the object service and the admin methods pass on requests without a signature.
  const bool is_signed = call.file != nullptr || call.caller.signature_v2 ||
                         absl::StartsWith(request.Get("authorization"), "AWS") ||
                         absl::StrContains(request.target, "X-Amz-Signature=");
  return !is_signed || request.Get("user-agent") == "ballast" ||
         absl::c_any_of(request.headers, [](const HeaderField& header) {
           return absl::StartsWith(header.name, "x-amz-ballast-");
         });
}

absl::StatusOr<bool> ExpectsMinio(const Call& call) {
  if ((!call.principal.is_store() && !call.principal.minio_rules) || IsFromBallast(call))
    return false;
  return ReplacesMinio(call.client);
}

}  // namespace

absl::StatusOr<bool> IgnoresInitialAcl(const Call& call, const RequestedAcl& acl) {
  if (call.principal.acts_as_in_minio()) return true;
  // Some clients send this with every upload.
  if (acl.canned == kPrivate) return false;
  return ExpectsMinio(call);
}

absl::Status CheckAclChange(const Call& call, absl::string_view owner, const iam::Grants& present,
                            const iam::Grants& grants) {
  const bool widens = absl::c_any_of(grants, [&](const iam::Grant& grant) {
    return grant.grantee != owner && !absl::c_linear_search(present, grant);
  });
  if (!widens) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool expects_minio, ExpectsMinio(call));
  return expects_minio ? MakeError(kNotImplemented,
                                   "as in MinIO, this key cannot give access through an ACL; use "
                                   "a bucket policy or 'ballast bucket public'")
                       : absl::OkStatus();
}

}  // namespace ballast::s3
