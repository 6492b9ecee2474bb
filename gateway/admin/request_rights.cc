// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/request_rights.h"

#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "protos/admin_identities.pb.h"
#include "protos/admin_s3.pb.h"

namespace ballast::admin {
namespace {

struct NeededAction {
  absl::string_view name;
  bool needs_allow = true;  // otherwise only a Deny counts
};

// The same changes need the same actions as by MinIO's routes.
std::vector<NeededAction> ActionsOfRequest(const Method& method, const Message& request) {
  std::vector<NeededAction> actions;
  bool only_status = false;
  if (request.GetDescriptor() == api::UpdateUserRequest::descriptor()) {
    api::UpdateUserRequest user = static_cast<const api::UpdateUserRequest&>(request);
    if (user.has_disabled()) actions.push_back({StatusActionOf(method)});
    if (user.disabled()) actions.push_back({"admin:DisableUser", false});
    user.clear_name();
    user.clear_edited();
    user.clear_disabled();
    only_status = !actions.empty() && user.ByteSizeLong() == 0;
  } else if (request.GetDescriptor() == api::PutUserGroupRequest::descriptor()) {
    const auto& group = static_cast<const api::PutUserGroupRequest&>(request);
    const bool removes = !group.remove_members().empty();
    if (group.has_disabled()) actions.push_back({StatusActionOf(method)});
    if (group.disabled()) actions.push_back({"admin:DisableGroup", false});
    if (removes) actions.push_back({"admin:RemoveUserFromGroup", false});
    only_status =
        group.has_disabled() && !group.create() && !removes && group.add_members().empty();
  }
  if (!only_status) actions.push_back({method.access().action()});
  return actions;
}

}  // namespace

absl::string_view StatusActionOf(const Method& method) {
  if (method.name() == "UpdateUser") return "admin:EnableUser";
  return method.name() == "PutUserGroup" ? "admin:EnableGroup" : "";
}

std::string BucketOfRequest(const Message& request) {
  const auto text = [&request](const std::string& name) {
    const auto* const field = request.GetDescriptor()->FindFieldByName(name);
    const bool is_text = field != nullptr && !field->is_repeated() &&
                         field->cpp_type() == google::protobuf::FieldDescriptor::CPPTYPE_STRING;
    return is_text ? request.GetReflection()->GetString(request, field) : std::string();
  };
  for (const char* const name : {"bucket", "target", "resource"}) {
    if (request.GetDescriptor()->FindFieldByName(name) == nullptr) continue;
    const std::string path = text(name);
    return path.substr(0, path.find('/'));
  }
  // Without a slash, a key is in no bucket, and a prefix in many.
  const std::string key = text("key") + text("subject");
  return absl::StrContains(key, '/') ? key.substr(0, key.find('/')) : "";
}

absl::Status ActionDenied(absl::string_view needs, const s3::iam::Decision& decision) {
  if (!decision.forbidden()) return absl::PermissionDeniedError(needs);
  return absl::PermissionDeniedError(absl::StrCat(needs, "; ", s3::iam::DescribeDenial(decision)));
}

absl::Status AuthorizeRequest(const Message& request, absl::string_view bucket,
                              const Grant& grant) {
  const Method method = Method::Of(request);
  if (!grant.action.empty() || !absl::StartsWith(method.access().action(), s3::iam::kAdminPrefix))
    return absl::OkStatus();
  for (const NeededAction& action : ActionsOfRequest(method, request)) {
    const s3::iam::Decision decision =
        s3::iam::EvaluateAdminOn(*grant.principal, action.name, bucket, grant.context);
    if (decision.allowed || (!action.needs_allow && decision.statement == nullptr)) continue;
    std::string text =
        absl::StrCat("this call of ", method.name(), " needs policies that allow ", action.name);
    if (s3::iam::IsAdminActionOnBucket(action.name)) {
      absl::StrAppend(&text, " on ", s3::iam::kArnPrefix,
                      bucket.empty() ? "*" : PrintableText(bucket.substr(0, kQuotedNameBytesMax)));
    }
    return ActionDenied(text, decision);
  }
  return absl::OkStatus();
}

}  // namespace ballast::admin
