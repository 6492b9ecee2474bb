// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

// What AttachPolicies and AttachLdapPolicies share. Pure.

namespace ballast::admin {

template <typename Request>
absl::Status CheckAttachment(const Request& request) {
  if (request.has_user() == request.has_group())
    return absl::InvalidArgumentError("give either --user or --group");
  for (const std::string& name : request.attach()) {
    if (absl::c_linear_search(request.detach(), name)) {
      return absl::InvalidArgumentError(
          absl::StrCat("policy '", name, "' is both attached and detached"));
    }
  }
  return absl::OkStatus();
}

// Changes the attached `names`, and replaces `response`.
template <typename Request, typename Response>
void ApplyAttachment(const Request& request, std::vector<std::string>& names, Response& response) {
  response.Clear();
  std::erase_if(names, [&](const std::string& name) {
    const bool goes = request.detach_others() ? !absl::c_linear_search(request.attach(), name)
                                              : absl::c_linear_search(request.detach(), name);
    if (goes) response.add_detached(name);
    return goes;
  });
  for (const std::string& name : request.attach()) {
    if (absl::c_linear_search(names, name)) continue;
    names.push_back(name);
    response.add_attached(name);
  }
  absl::c_sort(names);
  response.mutable_policies()->Add(names.begin(), names.end());
}

}  // namespace ballast::admin
