// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/notify/webhook_sender.h"

#include <curl/curl.h>

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/env/clock.h"
#include "common/env/system_authorities.h"
#include "gateway/s3/notify/event_record.h"

namespace ballast::s3 {
namespace {

using CurlLong = long;  // NOLINT(google-runtime-int)

constexpr size_t kWebhookUrlBytesMax = 4096;
constexpr int kSenderPollMs = 1000;

size_t DiscardResponse(char* /*data*/, size_t /*one*/, size_t size, void* /*context*/) {
  return size;
}

// One request, which is in flight from its construction.
class EventPost {
 public:
  EventPost(CURLM* multi, const Webhook& webhook, const v1::Event& event, const std::string& body)
      : multi_(multi), event_(event) {
    CHECK(easy_ != nullptr);
    AddHeader("Content-Type: application/json");
    AddHeader("Expect:");
    if (!webhook.token.empty()) {
      // As in MinIO, a token with a space names its own scheme.
      AddHeader(
          absl::StrCat("Authorization: ", absl::StrContains(webhook.token, ' ') ? "" : "Bearer ",
                       webhook.token));
    }
    Set(CURLOPT_URL, webhook.url.c_str());
    Set(CURLOPT_PROTOCOLS_STR, "http,https");
    Set(CURLOPT_PROXY, "");
    Set(CURLOPT_NOSIGNAL, CurlLong{1});
    Set(CURLOPT_TIMEOUT_MS, CurlLong{absl::ToInt64Milliseconds(DeliveryRound::kRequestTimeout)});
    Set(CURLOPT_USERAGENT, "ballast");
    Set(CURLOPT_HTTPHEADER, headers_);
    Set(CURLOPT_POSTFIELDSIZE, static_cast<CurlLong>(body.size()));
    Set(CURLOPT_COPYPOSTFIELDS, body.c_str());
    Set(CURLOPT_WRITEFUNCTION, &DiscardResponse);
    if (!webhook.certificates.empty()) {
      std::string pem = webhook.certificates;
      curl_blob blob{pem.data(), pem.size(), CURL_BLOB_COPY};
      Set(CURLOPT_CAINFO_BLOB, &blob);
      Set(CURLOPT_CAINFO, static_cast<const char*>(nullptr));
      Set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
    } else if (static const std::string kFile = SystemAuthoritiesFile(); !kFile.empty()) {
      Set(CURLOPT_CAINFO, kFile.c_str());
    }
    CHECK(curl_multi_add_handle(multi_, easy_) == CURLM_OK);
  }
  EventPost(const EventPost&) = delete;
  EventPost& operator=(const EventPost&) = delete;
  ~EventPost() {
    curl_multi_remove_handle(multi_, easy_);
    curl_easy_cleanup(easy_);
    curl_slist_free_all(headers_);
  }

  CURL* handle() const { return easy_; }

  // Reports the outcome to the round, and returns it.
  absl::Status Finish(CURLcode code, DeliveryRound& round) const {
    CurlLong status = 0;
    if (code == CURLE_OK) curl_easy_getinfo(easy_, CURLINFO_RESPONSE_CODE, &status);
    round.OnResponse(event_, static_cast<int>(status));
    if (code != CURLE_OK) return absl::UnavailableError(curl_easy_strerror(code));
    return AcceptsEvent(static_cast<int>(status))
               ? absl::OkStatus()
               : absl::UnavailableError(
                     absl::StrCat("HTTP status ", status, " for ", event_.key()));
  }

 private:
  template <typename Value>
  void Set(CURLoption option, Value value) {
    curl_easy_setopt(easy_, option, value);
  }
  void AddHeader(const std::string& line) {
    headers_ = curl_slist_append(headers_, line.c_str());
    CHECK(headers_ != nullptr);
  }

  CURLM* const multi_;
  const v1::Event& event_;
  CURL* const easy_ = curl_easy_init();
  curl_slist* headers_ = nullptr;
};

}  // namespace

absl::StatusOr<std::string> WebhookOrigin(const std::string& url) {
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parsed(curl_url(), &curl_url_cleanup);
  const auto part = [&parsed](CURLUPart which) {
    char* text = nullptr;
    curl_url_get(parsed.get(), which, &text, CURLU_DEFAULT_PORT);
    std::string copy = text == nullptr ? "" : text;
    curl_free(text);
    return copy;
  };
  if (url.size() > kWebhookUrlBytesMax ||
      !std::all_of(url.begin(), url.end(), absl::ascii_isgraph) || absl::StrContains(url, ":///") ||
      !(absl::StartsWith(url, "http://") || absl::StartsWith(url, "https://")) ||
      curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), 0) != CURLUE_OK) {
    return absl::InvalidArgumentError(
        "the URL must be http://HOST[:PORT][/PATH] or https://..., in ASCII and without spaces");
  }
  return absl::StrCat(part(CURLUPART_SCHEME), "://", part(CURLUPART_HOST), ":",
                      part(CURLUPART_PORT));
}

struct WebhookSender::Connections {
  CURLM* multi = nullptr;
};

WebhookSender::WebhookSender() : connections_(std::make_unique<Connections>()) {
  static const CURLcode kInitialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  connections_->multi = curl_multi_init();
  CHECK(kInitialized == CURLE_OK && connections_->multi != nullptr);
  curl_multi_setopt(connections_->multi, CURLMOPT_MAXCONNECTS,
                    CurlLong{DeliveryRound::kInFlightMax});
}

WebhookSender::~WebhookSender() { curl_multi_cleanup(connections_->multi); }

absl::Status WebhookSender::Send(const Webhook& webhook, absl::string_view region,
                                 DeliveryRound& round, client::Cancellation& stop) {
  CURLM* const multi = connections_->multi;
  const client::Cancellation::Hook wake(&stop, [multi] { curl_multi_wakeup(multi); });
  const SteadyTime begun = RealClock().SteadyNow();
  std::map<CURL*, std::unique_ptr<EventPost>> posts;
  absl::Status first;
  while (!stop.cancelled()) {
    while (const v1::Event* event = round.Next(RealClock().SteadyNow() - begun)) {
      auto post = std::make_unique<EventPost>(multi, webhook, *event,
                                              EventBody(*event, region, webhook.aws_format));
      CURL* const handle = post->handle();
      posts[handle] = std::move(post);
    }
    if (posts.empty()) break;
    int count = 0;
    if (curl_multi_perform(multi, &count) != CURLM_OK) return absl::InternalError("libcurl failed");
    const size_t before = posts.size();
    while (const CURLMsg* message = curl_multi_info_read(multi, &count)) {
      CURL* const handle = message->easy_handle;
      first.Update(posts.at(handle)->Finish(message->data.result, round));
      posts.erase(handle);
    }
    if (posts.size() == before) curl_multi_poll(multi, nullptr, 0, kSenderPollMs, nullptr);
  }
  return first;
}

}  // namespace ballast::s3
