// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "gateway/s3/vault/settings.h"

namespace ballast::s3 {
class CurlConnections;
}

namespace ballast::s3::vault {

// Sends requests to one server, and keeps a connection open. It follows no redirect. Thread-safe.
class Http {
 public:
  struct Response {
    int status = 0;
    std::string body;
  };

  // `settings` outlives it.
  Http(const Settings& settings, std::function<bool()> cancelled);
  ~Http();

  // `path` follows "/v1/". It is a GET if `body` is empty. UNAVAILABLE without a complete response.
  absl::StatusOr<Response> Send(const std::string& path, const std::string& token,
                                const std::string& body);

 private:
  absl::StatusOr<Response> SendOn(CurlConnections& connections, const std::string& path,
                                  const std::string& token, const std::string& body);

  const Settings& settings_;
  const std::function<bool()> cancelled_;
  absl::Mutex mu_;
  std::unique_ptr<CurlConnections> idle_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3::vault
