// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/store.h"

#include <algorithm>
#include <atomic>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "catalog/objects/object_facts.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error_texts.h"
#include "common/types/objects/buckets.h"
#include "replication/transfer/remote_store.h"

namespace ballast::s3::importer {

absl::Duration ParseRetryAfter(absl::string_view value, absl::string_view date, absl::Time now) {
  if (!value.empty() && absl::c_all_of(value, absl::ascii_isdigit)) {
    int64_t seconds = 0;
    return absl::SimpleAtoi(value, &seconds) ? absl::Seconds(seconds) : absl::InfiniteDuration();
  }
  const absl::Time sent = ParseHttpDate(date).value_or(now);
  const std::optional<absl::Time> until = ParseHttpDate(value);
  return until.has_value() && *until > sent ? *until - sent : absl::ZeroDuration();
}

void RequestedPause::Extend(absl::Duration delay, SteadyTime now) {
  const absl::MutexLock lock(&mu_);
  until_ = std::max(until_, now + std::min(delay, limit_));
}

void RequestedPause::End() {
  const absl::MutexLock lock(&mu_);
  until_ = {};
}

absl::Duration RequestedPause::Remaining(SteadyTime now) const {
  const absl::MutexLock lock(&mu_);
  return now < until_ ? until_ - now : absl::ZeroDuration();
}

namespace {

constexpr size_t kReplyBytesMax = MiB(32);

class BufferedResponse final : public HttpResponse {
 public:
  BufferedResponse(std::string document, Headers headers)
      : document_(std::move(document)), headers_(std::move(headers)) {}

  int status() const override { return 200; }
  const Headers& headers() const override { return headers_; }
  absl::StatusOr<absl::string_view> Read() override { return std::exchange(unread_, {}); }

 private:
  const std::string document_;
  const Headers headers_;
  absl::string_view unread_ = document_;
};

}  // namespace

StoreRequest StoreRequest::With(std::string other_method, QueryPairs more) const {
  StoreRequest request = *this;
  request.method = std::move(other_method);
  request.query.insert(request.query.end(), more.begin(), more.end());
  return request;
}

absl::StatusOr<StoreReply> Store::Call(const StoreRequest& request) {
  ASSIGN_OR_RETURN(const std::unique_ptr<HttpResponse> response, Open(request));
  ASSIGN_OR_RETURN(std::string body, ReadWholeBody(*response));
  return StoreReply{response->headers(), std::move(body)};
}

absl::StatusOr<StoreReply> Store::CallWithRetries(const StoreRequest& request) {
  for (uint32_t attempt = 0;; ++attempt) {
    absl::StatusOr<StoreReply> reply = Call(request);
    while (AwaitKeyService(reply.status())) reply = Call(request);
    if (!absl::IsUnavailable(reply.status()) || !AwaitRetry(attempt)) return reply;
  }
}

std::unique_ptr<KeyStream> Store::ListKeys(const std::string& bucket, const std::string& prefix,
                                           bool versions) {
  return std::make_unique<KeyLister>(*this, bucket, prefix, versions && bucket != kUnbucketed);
}

absl::StatusOr<History> Store::ListHistory(const std::string& bucket, const std::string& key,
                                           bool versions) {
  return KeyLister(*this, bucket, key, versions && bucket != kUnbucketed, /*page_entries=*/100)
      .First(key);
}

bool Store::AwaitRetry(uint32_t attempt) const {
  return attempt < retries_ && AwaitBackoff(attempt);
}

bool Store::AwaitBackoff(uint32_t attempt) const {
  return !cancel_.WaitFor(absl::Milliseconds(250) * (1 << std::min<uint32_t>(attempt, 6))) &&
         AwaitPause().ok();
}

bool Store::AwaitKeyService(const absl::Status& failure) const {
  if (!is_in_process() || !IsVaultOutage(failure)) return false;
  static std::atomic<int64_t> logged_minute = 0;
  const int64_t minute = absl::ToUnixSeconds(RealClock().WallNow()) / 60;
  if (logged_minute.exchange(minute) != minute)
    LogWarning("ballastd.waits", {{"why", failure.message()}});
  return !cancel_.WaitFor(absl::Seconds(1));
}

absl::Status Store::AwaitPause() const {
  while (true) {
    const absl::Duration left = pause_->Remaining(RealClock().SteadyNow());
    if (left == absl::ZeroDuration()) return absl::OkStatus();
    // In steps, because the pause may be ended.
    if (cancel_.WaitFor(std::min(left, absl::Seconds(1))))
      return absl::CancelledError("interrupted");
  }
}

void Store::NoteRetryAfter(const HttpResponse& response) {
  if (response.status() < 400) return;
  const Headers& headers = response.headers();
  const std::string value = HeaderOf(headers, "retry-after");
  // Ballast adds this to every 503, also to one that concerns a single key.
  if (value == "1" && HeaderOf(headers, "server") == "Ballast") return;
  pause_->Extend(ParseRetryAfter(value, HeaderOf(headers, "date"), RealClock().WallNow()),
                 RealClock().SteadyNow());
}

std::unique_ptr<HttpResponse> DocumentResponse(std::string document, Headers headers) {
  return std::make_unique<BufferedResponse>(std::move(document), std::move(headers));
}

absl::StatusOr<std::string> ReadWholeBody(HttpResponse& response) {
  for (std::string body; body.size() <= kReplyBytesMax;) {
    ASSIGN_OR_RETURN(const absl::string_view bytes, response.Read());
    if (bytes.empty()) return body;
    absl::StrAppend(&body, bytes);
  }
  return absl::InvalidArgumentError("a response is larger than 32 MiB");
}

}  // namespace ballast::s3::importer
