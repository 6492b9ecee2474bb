// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <curl/curl.h>

#include <optional>
#include <string>

#include "absl/functional/function_ref.h"

// libcurl's handles, with the settings that all outgoing requests share. Concurrency: none.

namespace ballast::s3 {

// libcurl takes every number as a long.
using CurlNumber = long;  // NOLINT(google-runtime-int)

// Owns the connections of its requests, and keeps them for later ones.
class CurlConnections {
 public:
  CurlConnections();
  ~CurlConnections() { curl_multi_cleanup(multi_); }
  CurlConnections(const CurlConnections&) = delete;
  CurlConnections& operator=(const CurlConnections&) = delete;

  CURLM* handle() const { return multi_; }

 private:
  CURLM* multi_ = nullptr;
};

// One HTTP or HTTPS request. It follows no redirect, and by default trusts the system's authorities.
// `connections` outlives it.
class CurlRequest {
 public:
  CurlRequest(CurlConnections& connections, const std::string& url, bool use_proxy);
  ~CurlRequest();
  CurlRequest(const CurlRequest&) = delete;
  CurlRequest& operator=(const CurlRequest&) = delete;

  template <typename Value>
  void Set(CURLoption option, Value value) {
    curl_easy_setopt(easy_, option, value);
  }
  void Enable(CURLoption option) { Set(option, CurlNumber{1}); }
  void AddHeader(const std::string& line);
  // Appends the response's body to `body`. Beyond 1 MiB the request fails with CURLE_WRITE_ERROR.
  void CollectBody(std::string& body);
  void SkipVerification();
  // Both replace the system's authorities.
  void TrustFile(const std::string& path);
  void TrustCertificates(std::string pem);

  // From now on it advances with curl_multi_perform.
  void Start();
  // Starts it, and drives it to its end. Absent if libcurl fails, or soon after `stops` returns true.
  // Requires: no other request of its connections is running.
  std::optional<CURLcode> Perform(absl::FunctionRef<bool()> stops);

  CURL* handle() const { return easy_; }
  int http_status() const;  // 0 before the response

 private:
  CURLM* const multi_;
  CURL* const easy_ = curl_easy_init();
  curl_slist* headers_ = nullptr;
};

// These certificates and the system's authorities, in PEM.
std::string WithSystemAuthorities(const std::string& pem);

}  // namespace ballast::s3
