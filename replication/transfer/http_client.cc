// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/http_client.h"

#include <curl/curl.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "catalog/protocol/curl_handles.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/env/files/system_authorities.h"

namespace ballast::s3::importer {
namespace {

constexpr char kUnreachablePayload[] = "ballast/import-unreachable";
constexpr size_t kBufferedBytesMax = MiB(1);
constexpr size_t kHeadBytesMax = KiB(256);
constexpr int kCancelPollMs = 100;
constexpr absl::Duration kQuietBeforeProbe = absl::Seconds(3);

constexpr CurlNumber kPieceBytes = KiB(256);
constexpr CurlNumber kConnectSeconds = 15;
constexpr CurlNumber kUncancellableSeconds = 10;
constexpr CurlNumber kProbeSeconds = 5;

// How to give the store of this name a certificate authority. Empty if no flag does that.
std::string AuthorityAdvice(const std::string& name) {
  const std::string advice = "; name a private certificate authority with ";
  if (name == "source" || name == "destination" || name == "endpoint")
    return absl::StrCat(advice, "--", name, "-ca");
  if (name == "destination --url") return advice + "--ca-file";  // of a switch
  return name.starts_with("destination ") ? advice + "'ballast destination set --ca-file'" : "";
}

}  // namespace

// The multi handle owns the socket, and lets the caller pull a response at its own pace.
struct HttpClient::Connection : CurlConnections {};

class HttpClient::Transfer final : public HttpResponse {
 public:
  Transfer(HttpClient& client, HttpRequest request, const client::Cancellation* cancel)
      : client_(client), request_(std::move(request)), cancel_(cancel) {
    const absl::MutexLock lock(&client_.mu_);
    if (client_.idle_.empty()) client_.idle_.push_back(std::make_unique<Connection>());
    connection_ = std::move(client_.idle_.back());
    client_.idle_.pop_back();
    curl_.emplace(*connection_, request_.url, client_.options_.use_proxy);
  }

  ~Transfer() override {
    curl_.reset();
    const absl::MutexLock lock(&client_.mu_);
    client_.idle_.push_back(std::move(connection_));
  }

  // Sends the request and waits for the first bytes of the response's body, or for its end.
  absl::Status Start() {
    Configure();
    for (const auto& [name, value] : request_.headers) {
      if (value.find_first_of("\r\n") != value.npos) {
        return absl::InvalidArgumentError(absl::StrCat("the header ", name, " has a line break"));
      }
      curl_->AddHeader(value.empty() ? absl::StrCat(name, ";") : absl::StrCat(name, ": ", value));
    }
    curl_->Start();
    return Fill();
  }

  int status() const override { return curl_->http_status(); }
  const Headers& headers() const override { return headers_; }

  absl::StatusOr<absl::string_view> Read() override {
    RETURN_IF_ERROR(Fill());
    returned_.clear();
    returned_.swap(received_);
    return absl::string_view(returned_);
  }

 private:
  void Configure() {
    curl_->Enable(CURLOPT_PATH_AS_IS);  // keys may contain "/../"
    curl_->Enable(CURLOPT_TCP_KEEPALIVE);
    curl_->Enable(CURLOPT_SUPPRESS_CONNECT_HEADERS);
    curl_->Set(CURLOPT_HTTP_VERSION, CurlNumber{CURL_HTTP_VERSION_1_1});
    curl_->Set(CURLOPT_USERAGENT, "ballast-import");
    curl_->Set(CURLOPT_ERRORBUFFER, error_text_);
    curl_->Set(CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
    curl_->Set(CURLOPT_LOW_SPEED_LIMIT, CurlNumber{1});
    curl_->Set(CURLOPT_LOW_SPEED_TIME, CurlNumber{absl::ToInt64Seconds(request_.silence_max)});
    if (cancel_ == nullptr) {
      curl_->Set(CURLOPT_TIMEOUT, std::min<CurlNumber>(kUncancellableSeconds,
                                                       absl::ToInt64Seconds(request_.silence_max)));
    }
    curl_->Set(CURLOPT_BUFFERSIZE, kPieceBytes);
    curl_->Set(CURLOPT_UPLOAD_BUFFERSIZE, kPieceBytes);
    SetAuthorities(*curl_);
    SetProxy(*curl_);
    if (request_.at_most_once) {
      curl_->Enable(CURLOPT_FRESH_CONNECT);
      curl_->Enable(CURLOPT_FORBID_REUSE);
    }
    curl_->Set(CURLOPT_HEADERFUNCTION, &OnHeader);
    curl_->Set(CURLOPT_HEADERDATA, this);
    curl_->Set(CURLOPT_WRITEFUNCTION, &OnReceived);
    curl_->Set(CURLOPT_WRITEDATA, this);
    curl_->Set(CURLOPT_CUSTOMREQUEST, request_.method.c_str());
    if (request_.method == "HEAD") curl_->Enable(CURLOPT_NOBODY);
    if (request_.body != nullptr) {
      curl_->Enable(CURLOPT_UPLOAD);
      curl_->Set(CURLOPT_INFILESIZE_LARGE, static_cast<curl_off_t>(request_.body_bytes));
      curl_->Set(CURLOPT_READFUNCTION, &OnWritable);
      curl_->Set(CURLOPT_READDATA, this);
      if (request_.body_bytes <= kBufferedBytesMax)
        curl_->AddHeader("Expect:");  // saves a round trip
    }
  }

  void SetAuthorities(CurlRequest& curl) const {
    if (!client_.options_.ca_file.empty()) curl.TrustFile(client_.options_.ca_file);
    if (!client_.options_.certificates.empty())
      curl.TrustCertificates(client_.options_.certificates);
  }

  void SetProxy(CurlRequest& curl) const {
    if (client_.options_.proxy.empty()) return;
    // Separately, because libcurl's errors may quote the URL.
    const auto [url, credentials] = SplitProxyUrl(client_.options_.proxy);
    curl.Set(CURLOPT_PROXY, url.c_str());
    curl.Set(CURLOPT_NOPROXY, "");
    if (!credentials.empty()) curl.Set(CURLOPT_PROXYUSERPWD, credentials.c_str());
    static const std::string kAuthorities = SystemAuthoritiesFile();
    if (!kAuthorities.empty()) curl.Set(CURLOPT_PROXY_CAINFO, kAuthorities.c_str());
  }

  static size_t OnHeader(char* data, size_t /*one*/, size_t size, void* context) {
    Transfer& self = *static_cast<Transfer*>(context);
    if ((self.head_bytes_ += size) > kHeadBytesMax) return 0;
    const absl::string_view line(data, size);
    if (absl::StartsWith(line, "HTTP/")) {
      self.headers_.clear();  // those of "100 Continue"
    } else if (const size_t colon = line.find(':'); colon != line.npos) {
      std::string& value = self.headers_[absl::AsciiStrToLower(line.substr(0, colon))];
      absl::StrAppend(&value, value.empty() ? "" : ",",
                      absl::StripAsciiWhitespace(line.substr(colon + 1)));
    }
    return size;
  }

  static size_t OnReceived(char* data, size_t /*one*/, size_t size, void* context) {
    Transfer& self = *static_cast<Transfer*>(context);
    if (self.received_.size() >= kBufferedBytesMax) {
      self.paused_ = true;
      return CURL_WRITEFUNC_PAUSE;
    }
    self.received_.append(data, size);
    return size;
  }

  static size_t OnWritable(char* data, size_t /*one*/, size_t room, void* context) {
    Transfer& self = *static_cast<Transfer*>(context);
    if (self.unsent_.empty()) {
      const absl::StatusOr<absl::string_view> next = self.request_.body();
      self.body_error_ = next.status();
      if (!next.ok()) return CURL_READFUNC_ABORT;
      self.unsent_ = *next;
    }
    const size_t size = self.unsent_.copy(data, room);
    self.unsent_.remove_prefix(size);
    return size;
  }

  // Runs the transfer until `received_` has bytes or the response is complete.
  absl::Status Fill() {
    SteadyTime probe_due = RealClock().SteadyNow() + kQuietBeforeProbe;
    bool probe_ignored = false;
    while (received_.empty() && !result_.has_value()) {
      if (cancel_ != nullptr && cancel_->cancelled()) return absl::CancelledError("interrupted");
      if (std::exchange(paused_, false)) curl_easy_pause(curl_->handle(), CURLPAUSE_CONT);
      int count = 0;
      if (curl_multi_perform(connection_->handle(), &count) != CURLM_OK) {
        result_ = CURLE_FAILED_INIT;
      } else if (const CURLMsg* message = curl_multi_info_read(connection_->handle(), &count)) {
        result_ = message->data.result;
      } else if (!received_.empty()) {
        break;
      } else if (probe_ignored) {
        absl::SNPrintF(error_text_, sizeof(error_text_), "the server does not respond");
        result_ = CURLE_OPERATION_TIMEDOUT;
      } else if (!client_.options_.probe_url.empty() && RealClock().SteadyNow() >= probe_due &&
                 connected()) {
        probe_ignored = !Probe();
        probe_due = RealClock().SteadyNow() + kQuietBeforeProbe;
      } else {
        curl_multi_poll(connection_->handle(), nullptr, 0, kCancelPollMs, nullptr);
      }
    }
    return result_.value_or(CURLE_OK) == CURLE_OK ? absl::OkStatus() : Failure(*result_);
  }

  bool connected() const {
    curl_off_t ready_us = 0;
    curl_easy_getinfo(curl_->handle(), CURLINFO_PRETRANSFER_TIME_T, &ready_us);
    return ready_us != 0;
  }

  // Any response is a sign of life. So is a refusal: a server that is stopping still finishes its
  // requests.
  bool Probe() const {
    CurlConnections connections;
    CurlRequest probe(connections, client_.options_.probe_url, client_.options_.use_proxy);
    probe.Enable(CURLOPT_NOBODY);
    probe.Set(CURLOPT_TIMEOUT, kProbeSeconds);
    SetAuthorities(probe);
    SetProxy(probe);
    probe.Start();
    int count = 0;
    while ((cancel_ == nullptr || !cancel_->cancelled()) &&
           curl_multi_perform(connections.handle(), &count) == CURLM_OK) {
      if (const CURLMsg* message = curl_multi_info_read(connections.handle(), &count)) {
        CurlNumber error = 0;
        curl_easy_getinfo(probe.handle(), CURLINFO_OS_ERRNO, &error);
        return message->data.result != CURLE_OPERATION_TIMEDOUT &&
               (message->data.result != CURLE_COULDNT_CONNECT ||
                (error != EHOSTUNREACH && error != ENETUNREACH));
      }
      curl_multi_poll(connections.handle(), nullptr, 0, kCancelPollMs, nullptr);
    }
    return true;
  }

  absl::Status Failure(CURLcode code) const {
    if (!body_error_.ok()) return body_error_;
    const std::string text = absl::StrCat(
        client_.options_.name, ": ", error_text_[0] != 0 ? error_text_ : curl_easy_strerror(code));
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) {
      return absl::FailedPreconditionError(text + AuthorityAdvice(client_.options_.name));
    }
    absl::Status status = absl::UnavailableError(
        code == CURLE_SSL_CONNECT_ERROR ? text + "; if the port has no TLS, use http://" : text);
    if (code == CURLE_COULDNT_CONNECT || code == CURLE_COULDNT_RESOLVE_HOST ||
        code == CURLE_COULDNT_RESOLVE_PROXY || code == CURLE_OPERATION_TIMEDOUT) {
      const bool stalled = code == CURLE_OPERATION_TIMEDOUT && connected();
      status.SetPayload(kUnreachablePayload, absl::Cord(stalled ? "stalled" : ""));
    }
    return status;
  }

  HttpClient& client_;
  const HttpRequest request_;
  const client::Cancellation* const cancel_;
  std::unique_ptr<Connection> connection_;
  std::optional<CurlRequest> curl_;
  char error_text_[CURL_ERROR_SIZE] = {};
  absl::string_view unsent_;
  absl::Status body_error_;
  Headers headers_;
  size_t head_bytes_ = 0;
  std::string received_;
  std::string returned_;
  bool paused_ = false;
  std::optional<CURLcode> result_;
};

HttpClient::HttpClient(Options options) : options_(std::move(options)) {}

HttpClient::~HttpClient() = default;

absl::StatusOr<std::unique_ptr<HttpResponse>> HttpClient::Send(HttpRequest request,
                                                               const client::Cancellation* cancel) {
  auto transfer = std::make_unique<Transfer>(*this, std::move(request), cancel);
  RETURN_IF_ERROR(transfer->Start());
  return transfer;
}

std::string HeaderOf(const Headers& headers, const std::string& name) {
  const auto found = headers.find(name);
  return found == headers.end() ? "" : found->second;
}

ProxyUrl SplitProxyUrl(absl::string_view url) {
  const size_t scheme = url.find("://");
  const size_t at = url.rfind('@');
  if (at == url.npos || scheme > at) return {std::string(url), ""};
  const size_t start = scheme + 3;
  return {absl::StrCat(url.substr(0, start), url.substr(at + 1)),
          std::string(url.substr(start, at - start))};
}

bool WasNotSent(const absl::Status& status) {
  return status.GetPayload(kUnreachablePayload).value_or(absl::Cord("other")).empty();
}

bool IsUnreachable(const absl::Status& status) {
  return status.GetPayload(kUnreachablePayload).has_value();
}

}  // namespace ballast::s3::importer
