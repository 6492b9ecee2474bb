// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "gateway/admin/service.h"

#include <string>
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "gateway/admin/contract.h"
#include "gateway/s3/http/request.h"
#include "gateway/s3/http/response.h"
#include "gateway/s3/observe/request_record.h"

// The admin service as JSON over HTTP (docs/reference/admin_api.md).

namespace ballast::admin {

// What the principal may do with this request.
Grant GrantOf(const s3::iam::Principal& principal, const s3::Request& request);

// The fields that an HTTP request gives. The grant, the key and `recheck` are left to the caller.
Requester RequesterOf(const s3::Request& request, s3::RequestRecord::Origin origin,
                      std::string request_id);

// INVALID_ARGUMENT above kRequestBytesMax.
absl::StatusOr<std::string> ReadRequestBody(const s3::Request& request);

// Runs a call with a JSON body, and sends its response or its stream. An error before the first byte
// is returned, for the caller to send; a later one ends the stream.
absl::Status ServeJsonCall(Service& service, const Method& method, const Requester& requester,
                           absl::string_view body, s3::Response& response);

// Responds to a request below /.ballast/admin/ on the S3 port. Unless `enabled`, it refuses all.
void HandleHttpRequest(Service& service, bool enabled, const s3::Request& request,
                       s3::Response& response);

// scripts/admin_schema.py generates it during the build.
absl::string_view OpenApiDocument();

// For Requester::recheck of the method `name`. It refers to `router` and `request`.
std::function<absl::Status()> RecheckOf(s3::Router& router, const s3::Request& request,
                                        const s3::Caller& caller, const std::string& name);

}  // namespace ballast::admin
