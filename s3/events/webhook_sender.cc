// SPDX-License-Identifier: Apache-2.0
#include "s3/events/webhook_sender.h"

#include <curl/curl.h>

#include <map>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/protocol/curl_handles.h"
#include "catalog/protocol/url.h"
#include "common/env/clock.h"

namespace ballast::s3 {
namespace {

constexpr size_t kWebhookUrlBytesMax = 4096;
constexpr int kSenderPollMs = 1000;

size_t DiscardResponse(char* /*data*/, size_t /*one*/, size_t size, void* /*context*/) {
  return size;
}

// Posts one event at a time. It is reused, because setting up libcurl's handle takes many allocations.
class EventPost {
 public:
  EventPost(CurlConnections& connections, const Webhook& webhook)
      : request_(connections, webhook.url, /*use_proxy=*/false) {
    request_.AddHeader("Content-Type: application/json");
    request_.AddHeader("Expect:");
    if (!webhook.token.empty()) {
      // As in MinIO, a token with a space names its own scheme.
      const bool is_whole = webhook.bare_token || absl::StrContains(webhook.token, ' ');
      request_.AddHeader(absl::StrCat("Authorization: ", is_whole ? "" : "Bearer ", webhook.token));
    }
    request_.Set(CURLOPT_TIMEOUT_MS,
                 CurlNumber{absl::ToInt64Milliseconds(DeliveryRound::kRequestTimeout)});
    request_.Set(CURLOPT_USERAGENT, "ballast");
    request_.Set(CURLOPT_WRITEFUNCTION, &DiscardResponse);
    if (!webhook.certificates.empty() && webhook.configured) {
      static const auto* const kSystem = new std::string(WithSystemAuthorities(""));
      request_.TrustCertificates(absl::StrCat(webhook.certificates, "\n", *kSystem));
    } else if (!webhook.certificates.empty()) {
      request_.TrustCertificates(webhook.certificates);
    }
  }

  // Requires: its handle is not in the multi handle.
  void Start(const v1::Event& event, std::string body) {
    event_ = &event;
    body_ = std::move(body);
    request_.Set(CURLOPT_POSTFIELDSIZE, static_cast<CurlNumber>(body_.size()));
    request_.Set(CURLOPT_POSTFIELDS, body_.c_str());
    request_.Start();
  }

  CURL* handle() const { return request_.handle(); }

  // Reports the outcome to the round, and returns it.
  absl::Status Finish(CURLcode code, DeliveryRound& round) const {
    CurlNumber sent_bytes = 0;
    curl_easy_getinfo(handle(), CURLINFO_REQUEST_SIZE, &sent_bytes);
    // A receiver that takes the request and then hangs or disconnects counts as it would behind a proxy.
    const int unanswered = sent_bytes > 0 && code != CURLE_COULDNT_CONNECT ? 502 : 0;
    const int status = code == CURLE_OK ? request_.http_status() : unanswered;
    round.OnResponse(*event_, status);
    if (code != CURLE_OK) return absl::UnavailableError(curl_easy_strerror(code));
    return AcceptsEvent(status) ? absl::OkStatus()
                                : absl::UnavailableError(
                                      absl::StrCat("HTTP status ", status, " for ", event_->key()));
  }

 private:
  std::string body_;  // outlives the request
  CurlRequest request_;
  const v1::Event* event_ = nullptr;
};

}  // namespace

absl::StatusOr<std::string> WebhookOrigin(const std::string& url) {
  const std::optional<Url> parsed = Url::Parse(url);
  if (!parsed.has_value() || url.size() > kWebhookUrlBytesMax || absl::StrContains(url, ":///")) {
    return absl::InvalidArgumentError(
        "the URL must be http://HOST[:PORT][/PATH] or https://..., in ASCII and without spaces");
  }
  return parsed->Origin();
}

WebhookSender::WebhookSender() : connections_(std::make_unique<CurlConnections>()) {
  curl_multi_setopt(connections_->handle(), CURLMOPT_MAXCONNECTS,
                    CurlNumber{DeliveryRound::kInFlightMax});
}

WebhookSender::~WebhookSender() = default;

absl::Status WebhookSender::Send(const Webhook& webhook,
                                 absl::FunctionRef<std::string(const v1::Event&)> body_of,
                                 DeliveryRound& round, client::Cancellation& stop) {
  CURLM* const multi = connections_->handle();
  const client::Cancellation::Hook wake(&stop, [multi] { curl_multi_wakeup(multi); });
  const SteadyTime begun = RealClock().SteadyNow();
  std::map<CURL*, std::unique_ptr<EventPost>> posts;  // in flight
  std::vector<std::unique_ptr<EventPost>> idle;
  absl::Status first;
  while (!stop.cancelled()) {
    while (const v1::Event* event = round.Next(RealClock().SteadyNow() - begun)) {
      if (idle.empty()) idle.push_back(std::make_unique<EventPost>(*connections_, webhook));
      idle.back()->Start(*event, body_of(*event));
      CURL* const handle = idle.back()->handle();
      posts[handle] = std::move(idle.back());
      idle.pop_back();
    }
    if (posts.empty()) break;
    int count = 0;
    if (curl_multi_perform(multi, &count) != CURLM_OK) return absl::InternalError("libcurl failed");
    const size_t before = posts.size();
    while (const CURLMsg* message = curl_multi_info_read(multi, &count)) {
      CURL* const handle = message->easy_handle;
      first.Update(posts.at(handle)->Finish(message->data.result, round));
      curl_multi_remove_handle(multi, handle);
      idle.push_back(std::move(posts.extract(handle).mapped()));
    }
    if (posts.size() == before) curl_multi_poll(multi, nullptr, 0, kSenderPollMs, nullptr);
  }
  return first;
}

absl::StatusOr<std::vector<std::string>> ProbeWebhook(const Webhook& webhook,
                                                      client::Cancellation& cancel) {
  constexpr int kTimeoutMs = 5000;
  CurlConnections connections;
  CurlRequest request(connections, webhook.origin, /*use_proxy=*/false);
  request.Enable(CURLOPT_CONNECT_ONLY);
  request.Set(CURLOPT_TIMEOUT_MS, CurlNumber{kTimeoutMs});
  if (!webhook.certificates.empty())
    request.TrustCertificates(WithSystemAuthorities(webhook.certificates));
  const std::optional<CURLcode> code = request.Perform([&cancel] { return cancel.cancelled(); });
  if (!code.has_value()) return absl::CancelledError("the test was interrupted");
  if (code == CURLE_OK)
    return std::vector{absl::StrCat("connected to ", webhook.origin, "; no request was sent")};
  return absl::UnavailableError(
      absl::StrCat(webhook.origin, ": ", curl_easy_strerror(*code), "; check endpoint",
                   code == CURLE_PEER_FAILED_VERIFICATION ? " and tls_ca" : ""));
}

}  // namespace ballast::s3
