// SPDX-License-Identifier: Apache-2.0
#include "admin/minio/handlers.h"

#include <optional>

#include "admin/message_json.h"
#include "catalog/policy/grants.h"
#include "common/base/status_macros.h"

namespace ballast::admin::minio {

absl::StatusOr<bool> Exchange::DisabledParameter() const {
  const std::optional<bool> disabled = ParseDisabled(query.Get("status"));
  if (disabled.has_value()) return *disabled;
  return s3::MakeError(kInvalidParameter, "'status' must be enabled or disabled");
}

absl::StatusOr<Value> Exchange::JsonBody() const { return ParseJson(body, kRequestValuesMax); }

std::string Exchange::RootUser() const {
  return requester.grant.key == api::Access::KEY_UNSPECIFIED ? s3::iam::kStoreAccount
                                                             : requester.access_key_id;
}

absl::Status Exchange::Run(const Message& request, Emit emit) const {
  RETURN_IF_ERROR(CheckUtf8Fields(request, /*also_bytes=*/false));
  const auto read = [&request](Message& copy) {
    copy.CopyFrom(request);
    return absl::OkStatus();
  };
  return BlameServer(service.Run(Method::Of(request), requester, read, nullptr, emit));
}

absl::Status Recode(const absl::Status& status, absl::StatusCode from, const s3::ErrorCode& to) {
  const bool has_code = s3::ErrorOf(status).http_status != 500;
  return status.code() == from && !has_code ? s3::MakeError(to, status.message()) : status;
}

}  // namespace ballast::admin::minio
