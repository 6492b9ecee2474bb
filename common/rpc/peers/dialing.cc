// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/peers/dialing.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_certificate_verifier.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <poll.h>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/address_lookups.h"
#include "common/rpc/peers/health_check.h"
#include "common/rpc/retry_policy.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"
#include "common/types/error_texts.h"

namespace ballast {
namespace {

std::shared_ptr<grpc::ChannelCredentials> UnverifiedTls() {
  namespace tls = grpc::experimental;
  tls::TlsChannelCredentialsOptions options;
  // Without roots gRPC would load the system's, which may be missing.
  options.set_certificate_provider(
      std::make_shared<tls::StaticDataCertificateProvider>(PlaceholderCredentials().authority));
  options.watch_root_certs();
  options.set_verify_server_certs(false);
  options.set_certificate_verifier(std::make_shared<tls::NoOpCertificateVerifier>());
  options.set_check_call_host(false);
  return tls::TlsCredentials(options);
}

std::shared_ptr<grpc::ChannelCredentials> VerifiedTls(const security::Credentials& credentials) {
  return grpc::SslCredentials({.pem_root_certs = credentials.authority,
                               .pem_private_key = credentials.key,
                               .pem_cert_chain = credentials.certificate});
}

// gRPC resolves a name again after each failed connection, and then builds a new TLS context, which
// takes milliseconds. With these schemes it does neither.
std::string TargetOf(const std::string& address) {
  if (!ValidateAddress(address).ok() || !HasNumericHost(address)) return address;
  return absl::StrCat(address.front() == '[' ? "ipv6:" : "ipv4:", address);
}

constexpr int kSlowServerProbeMs = 1000;

}  // namespace

std::shared_ptr<grpc::Channel> Dial(const std::string& address,
                                    const grpc::ChannelArguments& arguments) {
  const std::shared_ptr<const ProcessSecurity> security = CurrentSecurity();
  if (!security->dials_tls || !security->credentials.has_value()) {
    return grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments);
  }
  return DialAs(address, *security->credentials, arguments);
}

std::shared_ptr<grpc::Channel> DialAs(const std::string& address,
                                      const security::Credentials& credentials,
                                      grpc::ChannelArguments arguments) {
  arguments.SetSslTargetNameOverride(security::kServerName);
  return grpc::CreateCustomChannel(TargetOf(address), VerifiedTls(credentials), arguments);
}

const security::Credentials& PlaceholderCredentials() {
  static const auto* const credentials = [] {
    const std::string key = security::GenerateKey();
    const absl::StatusOr<std::string> certificate =
        security::MakeAuthority(key, "none", absl::UnixEpoch() + security::kBackdating);
    CHECK(certificate.ok());
    return new security::Credentials{*certificate, *certificate, key};
  }();
  return *credentials;
}

std::shared_ptr<grpc::Channel> MakeEnrollmentChannel(const std::string& address,
                                                     const std::string& authority) {
  grpc::ChannelArguments arguments = ControlChannelArguments();
  arguments.SetSslTargetNameOverride(security::kServerName);
  return grpc::CreateCustomChannel(
      address, authority.empty() ? UnverifiedTls() : VerifiedTls({authority, "", ""}), arguments);
}

bool AcceptsConnections(const std::string& address) {
  return absl::c_any_of(ResolveTcpAddress(address), [](const TcpEndpoint& endpoint) {
    const OwnedDescriptor connection = BeginTcpConnect(endpoint);
    pollfd ready = {.fd = connection.get(), .events = POLLOUT, .revents = 0};
    return ready.fd >= 0 && ::poll(&ready, 1, kSlowServerProbeMs) == 1 && ready.revents == POLLOUT;
  });
}

bool IsClusterSlow(const absl::Status& failure, const std::vector<std::string>& addresses) {
  if (!IsRetryable(failure) || IsUntrustedServer(failure)) return false;
  if (ReasonOf(failure) != v1::REASON_UNSPECIFIED) return true;
  return absl::c_any_of(addresses, [](const std::string& address) {
    if (!AcceptsConnections(address)) return false;
    // A server of another protocol fails this at once.
    const absl::Status health =
        AskHealth(address, "", absl::Milliseconds(kSlowServerProbeMs)).status();
    return health.ok() || absl::IsDeadlineExceeded(health);
  });
}

}  // namespace ballast
