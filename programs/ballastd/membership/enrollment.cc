// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/membership/enrollment.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <set>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/ip_network.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/files/file_system.h"
#include "common/rpc/peers/dialing.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/server/own_address.h"
#include "common/rpc/trust/process_security.h"
#include "common/rpc/unary_call.h"
#include "common/security/crypto.h"
#include "common/security/join_token.h"
#include "common/security/key_files.h"
#include "common/types/cluster/nodes.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kEnrollTimeout = absl::Seconds(10);
constexpr size_t kProofNonceBytes = 32;
constexpr size_t kAddressesTriedMax = 64;

absl::Status Verify(const v1::JoinToken& token, const std::string& address,
                    const std::string& nonce, const v1::GetAuthorityResponse& response) {
  const std::string fingerprint = security::FingerprintOf(response.authority()).value_or("");
  if (!token.authority_sha256().empty()) {
    if (fingerprint != token.authority_sha256()) {
      return absl::PermissionDeniedError(absl::StrCat(
          "the join token is not for the cluster that responds at ", address,
          ", or is from before a rotation of its keys; get a new one with 'ballast machine add'"));
    }
  } else if (response.proof().empty()) {
    return absl::UnavailableError(absl::StrCat(address, " does not accept peers yet"));
  } else if (!security::SecretsEqual(
                 response.proof(), security::AuthorityProof(security::Sha256(token.secret()), nonce,
                                                            response.authority()))) {
    return absl::PermissionDeniedError(
        absl::StrCat("the cluster at ", address, " has a different --cluster-secret"));
  }
  const absl::Duration skew =
      RealClock().WallNow() - absl::FromUnixMillis(static_cast<int64_t>(response.unix_ms()));
  if (absl::AbsDuration(skew) <= kClockSkewAllowed) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("this machine's clock is ",
                   absl::FormatDuration(absl::Trunc(absl::AbsDuration(skew), absl::Seconds(1))),
                   skew > absl::ZeroDuration() ? " ahead of" : " behind",
                   " the cluster's; synchronize the clocks, for example with NTP"));
}

}  // namespace

absl::StatusOr<Enrollment> Enrollment::Begin(const v1::JoinToken& token, absl::Duration timeout) {
  std::deque<std::string> queue(token.addresses().begin(), token.addresses().end());
  std::set<std::string> asked;
  std::vector<std::string> silent;
  absl::Status failure = absl::UnavailableError(
      absl::StrCat("the cluster does not respond at ", absl::StrJoin(token.addresses(), ", ")));
  while (!queue.empty() && asked.size() < kAddressesTriedMax) {
    const std::string address = queue.front();
    queue.pop_front();
    if (!ValidateAddress(address).ok() || !asked.insert(address).second) continue;
    v1::GetAuthorityRequest request;
    request.set_nonce(security::RandomBytes(kProofNonceBytes));
    const SteadyTime begin = RealClock().SteadyNow();
    const auto response = CallServer<v1::GetAuthorityResponse>(*MakeEnrollmentChannel(address, ""),
                                                               "", request, timeout);
    if (!response.ok()) {
      // A handshake that takes too long is UNAVAILABLE.
      if (absl::IsDeadlineExceeded(response.status()) ||
          RealClock().SteadyNow() - begin >= kAuthorityTimeout) {
        silent.push_back(address);
      }
      const v1::ErrorDetail detail = DetailOf(response.status()).value_or(v1::ErrorDetail());
      queue.push_front(detail.leader_address());
      if (detail.reason() != v1::REASON_UNSPECIFIED && IsRetryable(response.status()) &&
          IsRetryable(failure)) {
        failure = MakeError(detail, absl::StrCat("no leader of the cluster responds (", address,
                                                 ": ", response.status().message(), ")"));
      }
      continue;
    }
    failure = Verify(token, address, request.nonce(), *response);
    if (failure.ok()) return Enrollment(address, *response, token.secret());
  }
  if (!IsRetryable(failure) || ReasonOf(failure) != v1::REASON_UNSPECIFIED) return failure;
  for (const std::string& address : silent) {
    if (!AcceptsConnections(address)) continue;
    return MakeError(v1::REASON_NOT_READY,
                     absl::StrCat(address, " accepts connections but does not respond yet"));
  }
  return failure;
}

absl::StatusOr<v1::EnrollResponse> Enrollment::Call(v1::EnrollRequest request,
                                                    const std::string& key) const {
  request.set_secret(secret_);
  const bool by_secret_key = security::WrappingOrigin() == security::kSecretKeyOrigin;
  if (by_secret_key) request.set_wrapping_key_id(security::WrappingKeyId());
  request.set_wrapping_is_chosen(security::IsWrappingChosen() ||
                                 (security::IsWrapping() && !by_secret_key));
  ASSIGN_OR_RETURN(*request.mutable_public_key(), security::PublicKeyOf(key));
  auto response =
      CallServer<v1::EnrollResponse>(*MakeEnrollmentChannel(controller_, authority_.authority()),
                                     cluster_id(), request, kEnrollTimeout);
  if (!absl::IsDeadlineExceeded(response.status())) return response;
  // It has responded to Begin. If it is gone, the next Begin finds that out.
  return MakeError(v1::REASON_OUTCOME_UNKNOWN, absl::StrCat(controller_, " responds slowly"));
}

absl::Status Enrollment::Check(v1::EnrollRequest request, const std::string& key) const {
  request.set_check_only(true);
  return Call(std::move(request), key).status();
}

absl::Status Enrollment::Finish(v1::EnrollRequest request, security::SecurityStore& store) const {
  const std::string key = store.Get().credentials.key;
  ASSIGN_OR_RETURN(const v1::EnrollResponse response, Call(std::move(request), key));
  CrashIfTested("enrolled");
  const security::Credentials credentials = {.authority = authority_.authority(),
                                             .certificate = response.certificates().own(),
                                             .key = key};
  RETURN_IF_ERROR(security::CheckCredentials(credentials));
  return store.Update([&](security::StoredSecurity& stored) {
    stored.formats_pending |= !stored.has_certificate();
    stored.credentials = credentials;
    stored.administrator = response.certificates().administrator();
    stored.sealing_key = response.sealing_key();
    stored.named_sealing_keys.insert(response.other_sealing_keys().begin(),
                                     response.other_sealing_keys().end());
    stored.cluster_id = cluster_id();
    stored.mode = response.trust().mode();
    stored.revoked.insert(response.trust().revoked().begin(), response.trust().revoked().end());
    stored.controllers.assign(response.trust().controllers().begin(),
                              response.trust().controllers().end());
    stored.node_id = response.node().node_id();
    stored.shard_count = response.shard_count();
    stored.name = response.node().name();
    stored.address = response.node().address();
    stored.zone = response.node().zone();
  });
}

void CrashIfTested(absl::string_view step) {
  const auto is_named_by = [step](const char* variable) {
    const char* const wanted = std::getenv(variable);
    return wanted != nullptr && step == wanted;
  };
  if (is_named_by("BALLAST_TEST_CRASH_AT")) (void)std::raise(SIGKILL);
  static bool paused = false;
  if (is_named_by("BALLAST_TEST_PAUSE_AT") && !std::exchange(paused, true)) {
    (void)std::raise(SIGSTOP);
  }
}

namespace {

constexpr absl::Duration kListenForCalls = absl::Milliseconds(500);
constexpr int kCallPollMs = 50;
constexpr char kRejoinAdvice[] =
    "; mount its disks, or run 'ballast machine add' on another machine and start this one with "
    "--join. To create a separate store instead, ";

// Empty if there is no state directory off the disks.
std::string MembershipFile(const std::vector<std::string>& disks, const std::string& disk) {
  std::string directory;
  for (const auto& [variable, below] :
       {std::pair("HOME", "/.local/state/ballast"), std::pair("XDG_STATE_HOME", "/ballast"),
        std::pair("STATE_DIRECTORY", "")}) {
    const char* const value = std::getenv(variable);
    if (value != nullptr && value[0] == '/') directory = absl::StrCat(value, below, "/");
  }
  for (const std::string& one : disks) {
    if (directory.empty() || directory.starts_with(one + "/")) return "";
  }
  return absl::StrCat(directory, "member-",
                      absl::BytesToHexString(security::Sha256(disk).substr(0, 8)));
}

// The IP address of a node that calls this port; empty if none does.
std::string AwaitMemberCall(uint16_t port) {
  const int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (listener < 0) return "";
  const absl::Cleanup release = [listener] { close(listener); };
  const int on = 1;
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in ip{};
  ip.sin_family = AF_INET;
  ip.sin_port = htons(port);
  auto* const generic = reinterpret_cast<sockaddr*>(&ip);
  if (bind(listener, generic, sizeof ip) != 0 || listen(listener, SOMAXCONN) != 0) return "";
  const auto readable = [](int fd) {
    pollfd state{.fd = fd, .events = POLLIN, .revents = 0};
    return poll(&state, 1, kCallPollMs) == 1;
  };
  for (const SteadyTime end = RealClock().SteadyNow() + kListenForCalls;
       RealClock().SteadyNow() < end;) {
    socklen_t size = sizeof ip;
    const int call = readable(listener) ? accept4(listener, generic, &size, SOCK_CLOEXEC) : -1;
    if (call < 0) continue;
    std::string text(sizeof kMemberCall - 1, '\0');
    if (readable(call)) (void)recv(call, text.data(), text.size(), MSG_DONTWAIT);
    close(call);
    char host[INET_ADDRSTRLEN] = {};
    if (text == kMemberCall) return inet_ntop(AF_INET, &ip.sin_addr, host, sizeof host);
  }
  return "";
}

}  // namespace

void RememberMembership(const std::vector<std::string>& disks, bool is_member) {
  for (const std::string& disk : disks) {
    const std::string path = MembershipFile(disks, disk);
    std::error_code error;
    if (path.empty() || std::filesystem::exists(path, error) == is_member) continue;
    if (is_member) {
      std::filesystem::create_directories(ParentPath(path), error);
      WriteFileAtomically(PosixFileSystem(), path, disk + "\n").IgnoreError();
    } else {
      std::filesystem::remove(path, error);
    }
  }
}

absl::Status CheckNotFormerMember(const std::vector<std::string>& disks,
                                  const std::string& address) {
  std::string files;
  for (const std::string& disk : disks) {
    const std::string path = MembershipFile(disks, disk);
    std::error_code error;
    if (std::filesystem::exists(path, error)) absl::StrAppend(&files, " ", path);
  }
  if (!files.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("this machine was a member of a cluster, and its disks are empty",
                     kRejoinAdvice, "delete", files));
  }
  if ((!address.empty() && IsLoopbackAddress(address)) || !DefaultHost().ok()) {
    return absl::OkStatus();
  }
  const int port = address.empty() ? 7400 : PortOfAddress(address);
  const std::string caller = AwaitMemberCall(static_cast<uint16_t>(port));
  if (caller.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "this machine is a member of the cluster of ", caller, ", and its disks are empty",
      kRejoinAdvice, "remove it there first with 'ballast machine remove'"));
}

}  // namespace ballast::standalone
