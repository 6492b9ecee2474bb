// SPDX-License-Identifier: Apache-2.0
#include "admin/console/roles.h"

#include "absl/strings/string_view.h"
#include "admin/contract.h"
#include "protos/admin_options.pb.h"

namespace ballast::s3::console {

Role RoleOf(const iam::Principal& principal, const iam::Context& context) {
  const api::Access::Key key = admin::KeyOf(principal);
  const auto may = [&](absl::string_view action) {
    return iam::EvaluateAdmin(principal, action, context).allowed;
  };
  if (key == api::Access::KEY_UNRESTRICTED) return Role::kAdmin;
  if (key == api::Access::KEY_READ_ONLY) return Role::kViewer;
  if (may("admin:*")) return Role::kAdmin;
  return may("admin:ServerInfo") ? Role::kViewer : Role::kUser;
}

const char* RoleName(Role role) {
  if (role == Role::kAdmin) return "admin";
  return role == Role::kViewer ? "viewer" : "user";
}

}  // namespace ballast::s3::console
