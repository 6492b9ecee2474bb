// SPDX-License-Identifier: Apache-2.0
#include "node/membership/enrollment.h"

#include <csignal>
#include <cstdlib>
#include <deque>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/rpc/process_security.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/server_call.h"
#include "common/rpc/slow_server.h"
#include "common/security/crypto.h"
#include "common/security/join_token.h"
#include "common/security/wrapping_key.h"
#include "common/types/error.h"
#include "common/types/shard_config.h"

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

}  // namespace ballast::standalone
