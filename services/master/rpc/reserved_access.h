// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/server_context.h>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "protos/master_service.pb.h"

// What role client may do with the system's own objects: it changes none of them, and does not see
// the access keys. The caller is looked up only for such keys. Refusals are PERMISSION_DENIED.

namespace ballast::master {

// `key` may be the prefix of a listing.
absl::Status CheckMayRead(const grpc::ServerContextBase& context, absl::string_view key);
absl::Status CheckMayChange(const grpc::ServerContextBase& context, absl::string_view key);
absl::Status CheckMayDelete(const grpc::ServerContextBase& context,
                            const v1::DeleteObjectRequest& request);
absl::Status CheckMayRun(const grpc::ServerContextBase& context, const v1::BatchRequest& batch);

// The prefix of the keys that a listing of `prefix` must leave out for this caller; empty if none.
absl::string_view HiddenPrefix(const grpc::ServerContextBase& context, absl::string_view prefix);

}  // namespace ballast::master
