// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "common/rpc/trust/process_security.h"
#include "common/security/certificates.h"

// Who may call which method (docs/reference/clients.md#calling-rpcs). Pure.

namespace ballast {

enum class Audience {
  kEverybody,       // also in plain text
  kNewcomers,       // needs no certificate, but TLS or an admitted plain-text caller
  kAllRoles,        // client, node and administrator
  kOperations,      // node and administrator
  kNodes,           // server to server
  kAdministrators,  // operators
  kLocalUser,       // plain text from root or the server's user on its machine; no role suffices
};

struct MethodRule {
  absl::string_view path;  // "/package.Service/Method"
  Audience audience;
  bool takes_access_keys = false;  // see IsSignedCall
};

absl::Span<const MethodRule> MethodRules();
// Null for an unknown method. Also knows the services of gateway/, which have one rule each.
const MethodRule* FindMethodRule(absl::string_view path);

enum class Transport {
  kLocalPlainText,  // from root or this process's user on this machine
  kOtherPlainText,
  kTls,
};

// The other end of a connection.
struct Peer {
  Transport transport = Transport::kOtherPlainText;
  std::optional<security::CertificateInfo> certificate;  // only if the authority signed it
  bool signs_calls = false;  // with an access key, which the handler verifies
};

// OK if the peer may call some method that is not public.
//   UNAUTHENTICATED   plain text is refused, or the certificate is absent, revoked, or expired and
//                     not a node's
//   UNAVAILABLE       the certificate's authority was replaced after the handshake
absl::Status Authenticate(const Peer& peer, const ProcessSecurity& security, absl::Time now);

// OK if the peer may call the method; `rule` is null for an unknown one. Errors of Authenticate, and:
//   PERMISSION_DENIED   the method is not for this caller
//   UNAVAILABLE         the node's certificate has expired, and the method does not serve its renewal
//   UNIMPLEMENTED       the method is unknown
absl::Status Authorize(const MethodRule* rule, const Peer& peer, const ProcessSecurity& security,
                       absl::Time now);

}  // namespace ballast
