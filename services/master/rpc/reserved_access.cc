// SPDX-License-Identifier: Apache-2.0
#include "services/master/rpc/reserved_access.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/rpc/trust/process_security.h"
#include "common/types/objects/events.h"
#include "common/types/objects/history.h"
#include "common/types/objects/key.h"

namespace ballast::master {
namespace {

bool IsRestricted(const grpc::ServerContextBase& context) {
  const Role role = CallerOf(context).role;
  return role != Role::kNode && role != Role::kAdministrator;
}

absl::Status Denied(absl::string_view verb, absl::string_view prefix) {
  return absl::PermissionDeniedError(absl::StrCat("role client may not ", verb, " objects below ",
                                                  prefix,
                                                  "; use credentials with role administrator"));
}

absl::Status CheckOperation(const grpc::ServerContextBase& context,
                            const v1::BatchRequest::Operation& operation) {
  using Operation = v1::BatchRequest::Operation;
  switch (operation.op_case()) {
    case Operation::kGetObject:
      return CheckMayRead(context, operation.get_object().key());
    case Operation::kStatObject:
      return CheckMayRead(context, operation.stat_object().key());
    case Operation::kPutInline:
      return CheckMayChange(context, operation.put_inline().key());
    case Operation::kDeleteObject:
      return CheckMayDelete(context, operation.delete_object());
    case Operation::kBeginWrite:
      return CheckMayChange(context, operation.begin_write().key());
    case Operation::kCommitObject:
      return CheckMayChange(context, operation.commit_object().key());
    case Operation::kSetReplication:
      return CheckMayChange(context, operation.set_replication().key());
    case Operation::kSealChunks:
      return CheckMayChange(context, operation.seal_chunks().binding().key());
    case Operation::OP_NOT_SET:
      break;
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckMayRead(const grpc::ServerContextBase& context, absl::string_view key) {
  for (const absl::string_view prefix : {kAccessKeysPrefix, kWebhooksPrefix, kDestinationsPrefix}) {
    if (absl::StartsWith(key, prefix) && IsRestricted(context)) return Denied("read", prefix);
  }
  return absl::OkStatus();
}

absl::Status CheckMayChange(const grpc::ServerContextBase& context, absl::string_view key) {
  return IsReservedKey(key) && IsRestricted(context) ? Denied("change", kReservedPrefix)
                                                     : absl::OkStatus();
}

absl::Status CheckMayDelete(const grpc::ServerContextBase& context,
                            const v1::DeleteObjectRequest& request) {
  if (request.bypass_governance() && IsRestricted(context)) {
    return absl::PermissionDeniedError(
        "role client may not bypass governance retention; use credentials with role administrator");
  }
  return CheckMayChange(context, request.key());
}

absl::Status CheckMayRun(const grpc::ServerContextBase& context, const v1::BatchRequest& batch) {
  for (const v1::BatchRequest::Operation& operation : batch.operations()) {
    RETURN_IF_ERROR(CheckOperation(context, operation));
  }
  return absl::OkStatus();
}

absl::string_view HiddenPrefix(const grpc::ServerContextBase& context, absl::string_view prefix) {
  return absl::StartsWith(kAccessKeysPrefix, prefix) && IsRestricted(context) ? kAccessKeysPrefix
                                                                              : "";
}

}  // namespace ballast::master
