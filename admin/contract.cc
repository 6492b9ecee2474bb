// SPDX-License-Identifier: Apache-2.0
#include "admin/contract.h"

#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/base/printable.h"
#include "protos/admin_identities.pb.h"
#include "protos/admin_s3.pb.h"

namespace ballast::admin {
namespace {

std::unique_ptr<Message> NewMessage(const google::protobuf::Descriptor* type) {
  return std::unique_ptr<Message>(
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(type)->New());
}

std::string RoleWord(api::Access::Role role) {
  return absl::AsciiStrToLower(absl::StripPrefix(api::Access::Role_Name(role), "ROLE_"));
}

// The action that the method's field `disabled` needs instead of the declared one; empty: none.
absl::string_view StatusActionOf(const Method& method) {
  if (method.name() == "UpdateUser") return "admin:EnableUser";
  return method.name() == "PutUserGroup" ? "admin:EnableGroup" : "";
}

// Whether the method serves the principal's own keys or buckets without a policy.
bool ReachesOwn(const api::Access& needed, const s3::iam::Principal& principal) {
  if (needed.own_keys()) return principal.manages_keys && !principal.narrowed();
  const auto least =
      principal.narrowed() ? api::Access::OWNERS_ANY : api::Access::OWNERS_UNRESTRICTED;
  return !principal.anonymous() && needed.owners() >= least;
}

std::string NeededKeyText(const Method& method) {
  return method.name() +
         (method.access().key() == api::Access::KEY_READ_ONLY
              ? " needs a key of the store's own account with no limit other than read-only"
              : " needs an unrestricted key of the store's own account");
}

// Names the limit of the key that is in the way, which is not always the first that `decision` found.
absl::Status KeyDenied(const Method& method, const s3::iam::Principal& principal,
                       const std::string& action, const s3::iam::Decision& decision) {
  if (!principal.buckets.empty()) {
    return absl::PermissionDeniedError(
        absl::StrCat("the access key is limited to buckets, so it may not call ", method.name(),
                     " (", action, "); use a key without that limit"));
  }
  const std::string needs =
      absl::StrCat(NeededKeyText(method), ", or a policy that allows ", action);
  if (principal.read_only && method.access().key() == api::Access::KEY_READ_ONLY) {
    return absl::PermissionDeniedError(needs + " and a key that is not read-only");
  }
  return ActionDenied(needs, decision);
}

struct NeededAction {
  absl::string_view name;
  bool needs_allow = true;  // otherwise only a Deny counts
};

// The same changes need the same actions as by MinIO's routes.
std::vector<NeededAction> ActionsOfRequest(const Method& method, const Message& request) {
  std::vector<NeededAction> actions;
  bool only_status = false;
  if (const auto* const update = As<api::UpdateUserRequest>(request)) {
    api::UpdateUserRequest user = *update;
    if (user.has_disabled()) actions.push_back({StatusActionOf(method)});
    if (user.disabled()) actions.push_back({"admin:DisableUser", false});
    user.clear_name();
    user.clear_edited();
    user.clear_disabled();
    only_status = !actions.empty() && user.ByteSizeLong() == 0;
  } else if (const auto* const group = As<api::PutUserGroupRequest>(request)) {
    const bool removes = !group->remove_members().empty();
    if (group->has_disabled()) actions.push_back({StatusActionOf(method)});
    if (group->disabled()) actions.push_back({"admin:DisableGroup", false});
    if (removes) actions.push_back({"admin:RemoveUserFromGroup", false});
    only_status =
        group->has_disabled() && !group->create() && !removes && group->add_members().empty();
  }
  if (!only_status) actions.push_back({method.access().action()});
  return actions;
}

}  // namespace

const google::protobuf::ServiceDescriptor& Method::Service() {
  return *api::DescribeRequest::descriptor()->file()->service(0);
}

absl::StatusOr<Method> Method::Named(absl::string_view name) {
  const auto* const found = Service().FindMethodByName(std::string(name));
  if (found != nullptr) return Method(*found);
  return absl::UnimplementedError(
      absl::StrCat("this server has no method '", name.substr(0, kQuotedNameBytesMax), "'"));
}

Method Method::Of(const Message& request) {
  const google::protobuf::ServiceDescriptor& service = Service();
  int index = 0;
  while (service.method(index)->input_type() != request.GetDescriptor()) {
    ++index;
    CHECK(index < service.method_count()) << request.GetTypeName();
  }
  return Method(*service.method(index));
}

std::unique_ptr<Message> Method::NewRequest() const {
  return NewMessage(descriptor_->input_type());
}

std::unique_ptr<Message> Method::NewResponse() const {
  return NewMessage(descriptor_->output_type());
}

api::Access::Key KeyOf(const s3::iam::Principal& principal) {
  // A session could otherwise create a key that outlives it.
  if (!principal.is_store() || !principal.buckets.empty() || principal.in_session ||
      principal.key_policy != nullptr)
    return api::Access::KEY_UNSPECIFIED;
  return principal.read_only ? api::Access::KEY_READ_ONLY : api::Access::KEY_UNRESTRICTED;
}

absl::Status Authorize(const Method& method, const Grant& grant) {
  return ReachOf(method, grant).status();
}

absl::StatusOr<Reach> ReachOf(const Method& method, const Grant& grant) {
  const api::Access& needed = method.access();
  const bool allowed =
      grant.role.has_value()
          ? needed.role() != api::Access::ROLE_UNSPECIFIED && *grant.role >= needed.role()
          : needed.key() != api::Access::KEY_UNSPECIFIED && grant.key >= needed.key();
  if (allowed) return Reach::kStore;
  if (needed.role() == api::Access::ROLE_LOCAL_USER) {
    return absl::PermissionDeniedError(
        absl::StrCat(method.name(), " is only for root and the server's own user on its machine"));
  }
  if (grant.role.has_value()) {
    return absl::PermissionDeniedError(absl::StrCat("role ", RoleWord(*grant.role),
                                                    " may not call ", method.name(),
                                                    "; use credentials with role administrator"));
  }
  const std::string text = NeededKeyText(method);
  const bool by_route = !grant.action.empty() && grant.action == needed.minio_action();
  if (grant.principal == nullptr || (needed.action().empty() && !by_route))
    return absl::PermissionDeniedError(text);
  // S3's handler authorizes such a method.
  if (needed.action().starts_with("s3:") && !grant.principal->read_only) return Reach::kUsers;
  const s3::iam::Principal& principal = *grant.principal;
  // The new key, or one whose secret or limits it changes, could have more rights than these credentials.
  if (needed.own_keys() && method.audited() && principal.narrowed()) {
    return absl::PermissionDeniedError(
        absl::StrCat(text, "; a session or a key with limits manages no keys"));
  }
  const std::string action(grant.action.empty() ? needed.action() : grant.action);
  const s3::iam::Decision decision = s3::iam::EvaluateAdmin(principal, action, grant.context);
  if (decision.allowed) return Reach::kUsers;
  // AuthorizeRequest tells which of the two actions the call needs.
  if (grant.action.empty() &&
      s3::iam::EvaluateAdmin(principal, StatusActionOf(method), grant.context).allowed)
    return Reach::kUsers;
  if (ReachesOwn(needed, principal) && !decision.forbidden()) return Reach::kOwnKeys;
  return KeyDenied(method, principal, action, decision);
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
