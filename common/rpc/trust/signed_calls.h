// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/server_context.h>

// Calls of the service Objects that name an access key. The gate passes them without a certificate, so
// their handler must verify the signature before anything else, and must not use CallerOf.

namespace ballast {

inline constexpr char kAccessKeyMetadata[] = "ballast-access-key";

// Whether the call has that entry, with any value.
bool IsSignedCall(const grpc::ServerContextBase& context);
bool IsTlsCall(const grpc::ServerContextBase& context);
// After a valid signature: the call's connection gets a client's limits instead of the anonymous ones.
void AdmitSignedCall(grpc::ServerContextBase& context);

}  // namespace ballast
