// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/vault/http.h"

#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/cli/text_file.h"
#include "common/env/file_system.h"
#include "common/env/system_authorities.h"
#include "gateway/s3/http/curl_handles.h"

namespace ballast::s3::vault {
namespace {

constexpr size_t kResponseBytesMax = MiB(1);
constexpr int kRequestTimeoutMs = 5000;
constexpr int kCancelCheckMs = 50;

size_t AppendResponse(char* data, size_t /*one*/, size_t size, void* context) {
  auto& body = *static_cast<std::string*>(context);
  if (body.size() + size > kResponseBytesMax) return 0;
  body.append(data, size);
  return size;
}

// Without TLS, a proxy would see the keys.
bool MayUseProxy(absl::string_view url) {
  return absl::ConsumePrefix(&url, "https://") && !absl::StartsWith(url, "127.") &&
         !absl::StartsWith(url, "[::1]") && url.substr(0, url.find_first_of(":/")) != "localhost";
}

std::string CertificatesAt(const std::string& path) {
  std::vector<std::string> files = {path};
  for (const auto& name : PosixFileSystem().List(path).value_or(std::vector<std::string>())) {
    files.push_back(absl::StrCat(path, "/", name));
  }
  std::string pem;
  for (const std::string& file : files) {
    const std::string text = cli::ReadTextFile(file).value_or("");
    if (absl::StrContains(text, "-----BEGIN CERTIFICATE-----")) absl::StrAppend(&pem, text, "\n");
  }
  return pem;
}

absl::Status SetTrust(const Settings& settings, CurlRequest& curl) {
  if (settings.tls_skip_verify) {
    curl.Set(CURLOPT_SSL_VERIFYPEER, CurlNumber{0});
    curl.Set(CURLOPT_SSL_VERIFYHOST, CurlNumber{0});
    return absl::OkStatus();
  }
  const std::string own = settings.ca_path.empty() ? "" : CertificatesAt(settings.ca_path);
  if (own.empty() && !settings.ca_path.empty()) {
    return absl::UnavailableError(settings.entry + ": capath has no readable PEM certificate");
  }
  if (own.empty() && settings.authorities.empty()) return absl::OkStatus();
  curl.TrustCertificates(absl::StrCat(own, settings.authorities, "\n",
                                      cli::ReadTextFile(SystemAuthoritiesFile()).value_or("")));
  return absl::OkStatus();
}

std::string TransportProblem(CURLcode code) {
  switch (code) {
    case CURLE_COULDNT_RESOLVE_HOST:
      return "cannot resolve Vault's host name; check endpoint";
    case CURLE_COULDNT_CONNECT:
      return "cannot connect to Vault; check endpoint, and that Vault is running";
    case CURLE_OPERATION_TIMEDOUT:
      return "Vault did not respond within 5 seconds";
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
      return "Vault's certificate is not trusted, has expired, or is for another host name; check "
             "tls_ca and endpoint";
    case CURLE_WRITE_ERROR:
      return "the response exceeds 1 MiB; check endpoint";
    default:
      return absl::StrCat("the connection to Vault failed (", curl_easy_strerror(code),
                          "); check endpoint");
  }
}

}  // namespace

Http::Http(const Settings& settings, std::function<bool()> cancelled)
    : settings_(settings), cancelled_(std::move(cancelled)) {}
Http::~Http() = default;

absl::StatusOr<Http::Response> Http::Send(const std::string& path, const std::string& token,
                                          const std::string& body) {
  std::unique_ptr<CurlConnections> connections;
  {
    const absl::MutexLock lock(&mu_);
    connections.swap(idle_);
  }
  if (connections == nullptr) connections = std::make_unique<CurlConnections>();
  absl::StatusOr<Response> response = SendOn(*connections, path, token, body);
  const absl::MutexLock lock(&mu_);
  // After a failure, a new connection may reach another server of Vault's cluster.
  if (response.ok() && response->status < 300) connections.swap(idle_);
  return response;
}

absl::StatusOr<Http::Response> Http::SendOn(CurlConnections& connections, const std::string& path,
                                            const std::string& token, const std::string& body) {
  Response response;
  const std::string& endpoint = settings_.endpoint;
  CurlRequest curl(connections, absl::StrCat(endpoint, "/v1/", path), MayUseProxy(endpoint));
  if (absl::StartsWith(endpoint, "https://")) RETURN_IF_ERROR(SetTrust(settings_, curl));
  curl.AddHeader("Content-Type: application/json");
  curl.AddHeader("Expect:");
  curl.AddHeader("X-Vault-Request: true");
  if (!token.empty()) curl.AddHeader("X-Vault-Token: " + token);
  if (!settings_.vault_namespace.empty()) {
    curl.AddHeader("X-Vault-Namespace: " + settings_.vault_namespace);
  }
  if (!body.empty()) curl.Set(CURLOPT_POSTFIELDS, body.c_str());
#if LIBCURL_VERSION_NUM >= 0x075700
  curl.Enable(CURLOPT_QUICK_EXIT);  // or it would wait for a name lookup that hangs
#endif
  curl.Set(CURLOPT_TIMEOUT_MS, CurlNumber{kRequestTimeoutMs});
  curl.Set(CURLOPT_USERAGENT, "ballast");
  curl.Set(CURLOPT_WRITEFUNCTION, &AppendResponse);
  curl.Set(CURLOPT_WRITEDATA, &response.body);
  curl.Start();
  int count = 0;
  while ((cancelled_ == nullptr || !cancelled_()) &&
         curl_multi_perform(connections.handle(), &count) == CURLM_OK) {
    if (const CURLMsg* const message = curl_multi_info_read(connections.handle(), &count)) {
      if (const CURLcode code = message->data.result; code != CURLE_OK) {
        return absl::UnavailableError(absl::StrCat(settings_.entry, ": ", TransportProblem(code)));
      }
      response.status = curl.http_status();
      return response;
    }
    curl_multi_poll(connections.handle(), nullptr, 0, kCancelCheckMs, nullptr);
  }
  return absl::UnavailableError(settings_.entry + ": the request to Vault was cancelled");
}

}  // namespace ballast::s3::vault
