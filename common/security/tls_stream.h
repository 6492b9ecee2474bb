// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "common/env/sockets/byte_stream.h"
#include "common/security/certificates.h"

namespace ballast::security {

// TLS 1.3 between holders of the cluster's certificates. Records are collected, so that one call of
// the stream below carries many. That stream must outlive the result. Handshakes block, and fail with
// the errors of that stream or with UNAUTHENTICATED. Thread-safe.

// The server must have a node's certificate.
absl::StatusOr<std::unique_ptr<ByteStream>> ConnectTls(ByteStream& below,
                                                       const Credentials& credentials);

// The client must have a certificate of the authority, which is returned in `client`.
absl::StatusOr<std::unique_ptr<ByteStream>> AcceptTls(ByteStream& below,
                                                      const Credentials& credentials,
                                                      CertificateInfo& client);

// Makes the next TLS context that this thread creates use AES-128-GCM with TLS 1.3. OpenSSL would
// choose AES-256, which is a third slower and no stronger than our P-256 keys, and gRPC has no option
// for it. A cipher list in the system's OpenSSL configuration still takes precedence.
void UseAes128InNextTlsContext();

}  // namespace ballast::security
