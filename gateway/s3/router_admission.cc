// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <optional>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/memory_budget.h"
#include "gateway/s3/admission/document_work.h"
#include "gateway/s3/auth/sessions.h"
#include "gateway/s3/http/counting_reader.h"
#include "gateway/s3/http/socket_budget.h"
#include "gateway/s3/model/errors.h"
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

// Without the framing of AWS; absent if it is unknown.
std::optional<uint64_t> BodyBytesOf(const Request& request) {
  if (uint64_t bytes = 0; !request.content_length.has_value() &&
                          absl::StartsWith(request.Get("x-amz-content-sha256"), "STREAMING-") &&
                          absl::SimpleAtoi(request.Get("x-amz-decoded-content-length"), &bytes)) {
    return bytes;
  }
  return request.content_length;
}

// Downloads and copies enter again when they have found their object, and listings if they are long.
Work WorkOfHead(const Operation& operation, const Request& request) {
  using enum Operation::Body;
  if (operation.subresource == "events") return {Work::Kind::kListener};
  if (absl::StartsWith(operation.name, "List")) return ListingWork();
  if (operation.body == kDocument && request.body != nullptr) return XmlWork(BodyBytesOf(request));
  if (operation.body != kContent && operation.body != kForm) return {};
  return {operation.subresource.empty() ? Work::Kind::kUpload : Work::Kind::kUploadPart,
          BodyBytesOf(request)};
}

// Every request has a copy of its bucket, and these documents can have a MiB together. Only the
// operations on them need their text; the others can still tell whether the bucket has one.
void DropOtherDocuments(const Operation& operation, Bucket& bucket) {
  const auto drop = [&operation](absl::string_view subresource, std::string& text) {
    if (operation.subresource != subresource && !text.empty()) std::string("<omitted/>").swap(text);
  };
  drop("cors", bucket.cors);
  drop("lifecycle", bucket.lifecycle);
  drop("website", bucket.website);
}

}  // namespace

RateLimiter::Options Router::RateLimiterOptions() {
  // Several times what a waiting connection takes, because the queue has the same budget.
  constexpr uint64_t kBytesPerWaiter = KiB(512);
  RateLimiter::Options limiter;
  // A request may wait for its user, then for its bucket, and then in the queue.
  limiter.delay_max = options_.admission.deadline * 2 / 5;
  limiter.waiters_max =
      std::min<size_t>(ThreadsMaxOf(options_.http) / 8,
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

void Router::HandleDocument(const Request& request, Response& response, const Handler& handler) {
  if (request.content_length.value_or(UINT64_MAX) <= kSmallBodyBytesMax) {
    return handler(request, response);
  }
  AdmissionTicket ticket(admission_, [socket = request.socket] { return HasPeerClosed(socket); });
  ticket.SetSocket(request.socket);
  ticket.Open(absl::StrCat("host ", request.peer.substr(0, request.peer.rfind(':'))));
  if (!ticket.Repeat([&] { return ticket.Enter(JsonWork(request.content_length)); }).ok()) {
    response.AddHeader("Retry-After", "1");
    return response.Send(kSlowDown.http_status).IgnoreError();
  }
  CountingReader body(request.body, &ticket);
  Request admitted = request;
  admitted.body = &body;
  response.SetObserver(&ticket);
  handler(admitted, response);
  response.SetObserver(nullptr);
}

absl::Status Router::AwaitTurn(Exchange& exchange, const Operation& operation, Call& call) {
  AdmissionTicket& ticket = exchange.ticket;
  call.ticket = &ticket;
  DropOtherDocuments(operation, exchange.bucket);
  if (!ticket.is_open()) {  // once for a request, however often it is repeated
    ticket.Open(FairShareOf(call));
  }
  return ticket.Enter(WorkOfHead(operation, exchange.request));
}

}  // namespace ballast::s3
