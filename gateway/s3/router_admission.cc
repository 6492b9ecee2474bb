// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <optional>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/memory_budget.h"
#include "gateway/s3/auth/sessions.h"
#include "gateway/s3/router_exchange.h"

namespace ballast::s3 {
namespace {

// Sessions cost nothing to create, so they count as their access key or OpenID subject.
std::string FairShareOf(const Call& call) {
  if (call.principal.anonymous()) return absl::StrCat("bucket ", call.bucket.name);
  if (!call.principal.in_session) return call.caller.access_key_id;
  const absl::StatusOr<Session> session = ReadSessionToken(call.caller.session_token);
  return session.ok() && !absl::StartsWith(session->parent_id, kProviderParent)
             ? session->parent_id
             : absl::StrCat("user ", call.principal.account);
}

// Downloads and copies enter again when they have found their object.
Work WorkOfHead(const Operation& operation, const Request& request) {
  if (operation.subresource == "events") return {Work::Kind::kListener};
  if (operation.body != Operation::Body::kContent && operation.body != Operation::Body::kForm)
    return {};
  Work work{operation.subresource.empty() ? Work::Kind::kUpload : Work::Kind::kUploadPart,
            request.content_length};
  if (uint64_t bytes = 0; !work.bytes.has_value() &&
                          absl::StartsWith(request.Get("x-amz-content-sha256"), "STREAMING-") &&
                          absl::SimpleAtoi(request.Get("x-amz-decoded-content-length"), &bytes)) {
    work.bytes = bytes;
  }
  return work;
}

}  // namespace

RateLimiter::Options Router::RateLimiterOptions() {
  // Several times what a waiting connection takes, because the queue has the same budget.
  constexpr uint64_t kBytesPerWaiter = KiB(512);
  RateLimiter::Options limiter;
  // A request may wait for its user, then for its bucket, and then in the queue.
  limiter.delay_max = options_.admission.deadline * 2 / 5;
  limiter.waiters_max =
      std::min<size_t>(options_.http.threads_max / 8,
                       ProcessMemoryBudget().waiting_connection_bytes / kBytesPerWaiter);
  limiter.look_up = [this](LimitScope scope, const std::string& name) -> std::optional<RateLimits> {
    if (scope == LimitScope::kUser) {
      const absl::StatusOr<iam::Principal> user = rights_.IdentifyUser(name);
      return user.ok() ? std::optional(user->limits) : std::nullopt;
    }
    const absl::StatusOr<Bucket> bucket = buckets_.Find(name);
    return bucket.ok() ? std::optional(bucket->limits()) : std::nullopt;
  };
  // A server that stops lets transfers finish at full speed.
  limiter.sleep = [this](absl::Duration delay) { admission_.AwaitStop(delay); };
  return limiter;
}

absl::Status Router::ThrottleUser(Exchange& exchange) {
  Throttle* const throttle = exchange.throttle;
  exchange.ticket.SetPacer([throttle](uint64_t bytes) { throttle->Pace(bytes); },
                           [throttle] { return throttle->PieceBytes(); });
  return throttle->Admit(LimitScope::kUser, exchange.principal.account, exchange.principal.limits);
}

absl::Status Router::AwaitTurn(Exchange& exchange, const Operation& operation, Call& call) {
  AdmissionTicket& ticket = exchange.ticket;
  call.ticket = &ticket;
  if (!ticket.is_open()) {  // once for a request, however often it is repeated
    ticket.Open(FairShareOf(call));
  }
  return ticket.Enter(WorkOfHead(operation, exchange.request));
}

}  // namespace ballast::s3
