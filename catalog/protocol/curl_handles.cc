// SPDX-License-Identifier: Apache-2.0
#include "catalog/protocol/curl_handles.h"

#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/cli/text_file.h"
#include "common/env/files/system_authorities.h"

namespace ballast::s3 {

CurlConnections::CurlConnections() {
  static const CURLcode kInitialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  CHECK(kInitialized == CURLE_OK);
  multi_ = curl_multi_init();
  CHECK(multi_ != nullptr);
}

CurlRequest::CurlRequest(CurlConnections& connections, const std::string& url, bool use_proxy)
    : multi_(connections.handle()) {
  CHECK(easy_ != nullptr);
  Set(CURLOPT_URL, url.c_str());
  Set(CURLOPT_PROTOCOLS_STR, "http,https");
  Enable(CURLOPT_NOSIGNAL);
  if (!use_proxy) Set(CURLOPT_PROXY, "");
  static const std::string kAuthorities = SystemAuthoritiesFile();
  if (!kAuthorities.empty()) Set(CURLOPT_CAINFO, kAuthorities.c_str());
}

CurlRequest::~CurlRequest() {
  curl_multi_remove_handle(multi_, easy_);
  curl_easy_cleanup(easy_);
  curl_slist_free_all(headers_);
}

void CurlRequest::AddHeader(const std::string& line) {
  headers_ = curl_slist_append(headers_, line.c_str());
  CHECK(headers_ != nullptr);
}

void CurlRequest::CollectBody(std::string& body) {
  const auto append = +[](char* data, size_t /*one*/, size_t size, void* context) -> size_t {
    auto& text = *static_cast<std::string*>(context);
    if (text.size() + size > MiB(1)) return 0;
    text.append(data, size);
    return size;
  };
  Set(CURLOPT_WRITEFUNCTION, append);
  Set(CURLOPT_WRITEDATA, &body);
}

void CurlRequest::SkipVerification() {
  Set(CURLOPT_SSL_VERIFYPEER, CurlNumber{0});
  Set(CURLOPT_SSL_VERIFYHOST, CurlNumber{0});
}

void CurlRequest::TrustFile(const std::string& path) {
  Set(CURLOPT_CAINFO, path.c_str());
  Set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
}

void CurlRequest::TrustCertificates(std::string pem) {
  curl_blob blob{pem.data(), pem.size(), CURL_BLOB_COPY};
  Set(CURLOPT_CAINFO_BLOB, &blob);
  Set(CURLOPT_CAINFO, static_cast<const char*>(nullptr));
  Set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
}

void CurlRequest::Start() {
  Set(CURLOPT_HTTPHEADER, headers_);
  CHECK(curl_multi_add_handle(multi_, easy_) == CURLM_OK);
}

std::optional<CURLcode> CurlRequest::Perform(absl::FunctionRef<bool()> stops) {
  constexpr int kStopCheckMs = 50;
  Start();
  for (int count = 0; !stops() && curl_multi_perform(multi_, &count) == CURLM_OK;) {
    if (const CURLMsg* const done = curl_multi_info_read(multi_, &count)) return done->data.result;
    curl_multi_poll(multi_, nullptr, 0, kStopCheckMs, nullptr);
  }
  return std::nullopt;
}

int CurlRequest::http_status() const {
  CurlNumber status = 0;
  curl_easy_getinfo(easy_, CURLINFO_RESPONSE_CODE, &status);
  return static_cast<int>(status);
}

std::string WithSystemAuthorities(const std::string& pem) {
  return pem + (pem.empty() ? "" : "\n") + cli::ReadTextFile(SystemAuthoritiesFile()).value_or("");
}

}  // namespace ballast::s3
