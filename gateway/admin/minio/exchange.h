// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "gateway/admin/contract.h"
#include "gateway/admin/minio/json_fields.h"
#include "gateway/admin/service.h"
#include "gateway/s3/http/s3_error.h"
#include "gateway/s3/model/target.h"

namespace ballast::admin::minio {

// One request whose caller has the action of its route.
struct Exchange {
  Service& service;
  Requester requester;
  absl::string_view host;
  absl::Duration uptime;        // of this endpoint
  absl::string_view path = "";  // as in Route
  s3::Query query = {};
  std::string body = "";  // decrypted
  Reach reach = Reach::kOwnKeys;
  s3::Response* reply = nullptr;  // for further headers, and for streams

  bool is_ldap() const { return absl::StartsWith(path, "idp/ldap/"); }
  std::string Parameter(absl::string_view name) const { return std::string(query.Get(name)); }
  // The parameter "status".
  absl::StatusOr<bool> DisabledParameter() const;
  absl::StatusOr<Value> JsonBody() const;
  // The name under which the store's own account appears, as MinIO's root user.
  std::string RootUser() const;

  // Runs the method of `request` with the route's action. Unless it is OK, `not_found` replaces NOT_FOUND.
  template <typename Response>
  absl::StatusOr<Response> Call(const Message& request,
                                const absl::Status& not_found = absl::OkStatus()) const {
    Response response;
    const absl::Status status = Run(request, response);
    if (status.ok()) return response;
    return absl::IsNotFound(status) && !not_found.ok() ? not_found : status;
  }

 private:
  absl::Status Run(const Message& request, Message& response) const;
};

// Gives an error with the code `from` that of `to`, and keeps its message.
absl::Status Recode(const absl::Status& status, absl::StatusCode from, const s3::ErrorCode& to);

template <typename Names>
Value ListOf(const Names& names) {
  Value list = Value::array();
  for (const std::string& name : names) list.push_back(name);
  return list;
}

}  // namespace ballast::admin::minio
