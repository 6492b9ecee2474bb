// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "common/security/certificates.h"
#include "common/types/cluster/role.h"
#include "common/types/error_texts.h"

namespace grpc {
class Channel;
class ServerContextBase;
}  // namespace grpc

// How this process secures its RPCs (docs/operations/security.md). The setting is process-wide: it applies to
// every GrpcServer and every channel, existing ones included. All functions are thread-safe.

namespace ballast {

struct ProcessSecurity {
  // With a node's credentials, servers accept TLS as well as plain text on the same port.
  std::optional<security::Credentials> credentials;
  bool dials_tls = false;  // requires credentials
  // Plain text is accepted only from root and this process's user on this machine, unless TrustAgent
  // sets this for an open cluster of an earlier release. Every accepted plain-text caller may call
  // everything, except what needs a principal or a local caller.
  bool accepts_anyone = false;
  std::set<std::string> revoked;  // principal ids
  // Of the authorities in `credentials`, so that connections end with the trust in their authority.
  // Empty: only the handshake checks it.
  std::set<uint64_t> authority_ids = {};

  friend bool operator==(const ProcessSecurity&, const ProcessSecurity&) = default;
};

// Later calls use the new setting; calls in flight on a client's side finish as they began. Servers
// close the connections and streams that are no longer acceptable.
void SetProcessSecurity(ProcessSecurity security);
ProcessSecurity GetProcessSecurity();

// Who made a call that the role table has admitted. Nobody, once its certificate is no longer accepted.
struct Caller {
  Role role = Role::kNone;   // kAdministrator for plain text and for calls within the process
  std::string principal_id;  // empty without a certificate
};
Caller CallerOf(const grpc::ServerContextBase& context);
// Fails if the caller has a certificate that is no longer accepted. For handlers that give out keys:
// a call can wait for any time after its admission.
absl::Status RecheckCaller(const grpc::ServerContextBase& context);
// In PEM form; empty without one.
std::string CertificateOfCaller(const grpc::ServerContextBase& context);

// A TLS channel without a client certificate, whatever the process's setting. With an empty
// `authority` the server is not verified, and nothing secret may be sent.
std::shared_ptr<grpc::Channel> MakeEnrollmentChannel(const std::string& address,
                                                     const std::string& authority);

// Makes every GrpcServer of this process that listens on a loopback address listen on all
// interfaces instead, on the same port. Existing connections stay. UNAVAILABLE: a port is taken.
absl::Status ListenOnAllInterfaces();

// How servers and channels follow the setting of process_security.h. Thread-safe.

// GetProcessSecurity without a copy.
std::shared_ptr<const ProcessSecurity> CurrentSecurity();

// Changes whenever new connections are made differently: with or without TLS, or with other
// credentials. A channel that was made under another value must not start further calls.
uint64_t DialGeneration();

// Calls a function after each change of the setting, for as long as it exists. The function runs
// under a lock: it must not block, change the setting, or create or destroy a watch.
class SecurityWatch {
 public:
  enum class Of { kAnything, kDialing };
  SecurityWatch(Of what, std::function<void()> on_change);
  ~SecurityWatch();
  SecurityWatch(const SecurityWatch&) = delete;
  SecurityWatch& operator=(const SecurityWatch&) = delete;

 private:
  friend void SetProcessSecurity(ProcessSecurity security);
  const Of what_;
  const std::function<void()> on_change_;
};

// Calls of the service Objects that name an access key. The gate passes them without a certificate, so
// their handler must verify the signature before anything else, and must not use CallerOf.

inline constexpr char kAccessKeyMetadata[] = "ballast-access-key";

// Whether the call has that entry, with any value.
bool IsSignedCall(const grpc::ServerContextBase& context);
bool IsTlsCall(const grpc::ServerContextBase& context);
// After a valid signature: the call's connection gets a client's limits instead of the anonymous ones.
void AdmitSignedCall(grpc::ServerContextBase& context);

}  // namespace ballast
