// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "admin/console/console.h"
#include "admin/console/logins.h"
#include "admin/service.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "catalog/protocol/s3_error.h"
#include "client/client.h"
#include "s3/endpoint.h"
#include "s3/router.h"

namespace ballast::s3::console {

// Downloads of many objects as one zip archive (console/README.md#archives). It lists and reads by S3 requests of
// the login's access key, so S3's rights, limits and logs apply. Thread-safe; `router` outlives it.
class Archives {
 public:
  explicit Archives(Router& router) : router_(router) {}

  // POST keeps a selection and sends its id. GET sends that archive, or with `progress` its state. Only the same
  // login finds it. If an object cannot be read, the response breaks off before the archive's index.
  absl::Status Handle(const Login& login, const Request& request, Response& response);

 private:
  struct Archive;
  class Download;

  Router& router_;
  std::atomic<uint64_t> index_bytes_ = 0;  // of all downloads
  absl::Mutex mu_;
  std::deque<std::shared_ptr<Archive>> recent_ ABSL_GUARDED_BY(mu_);
};

// Responds to the requests on the console's port (console/README.md#api). Thread-safe. `endpoint`
// and `client` outlive it.
class Routes {
 public:
  Routes(ConsoleOptions options, Endpoint& endpoint, client::Client& client);

  void Handle(const Request& request, Response& response);
  // Ends the commands that are waiting.
  void Cancel() { admin_.Stop(); }

 private:
  struct Exchange;

  absl::Status Dispatch(Exchange& exchange);
  absl::Status DispatchApi(Exchange& exchange);
  absl::Status HandleLogin(Exchange& exchange);
  absl::Status HandleS3(Exchange& exchange);
  absl::Status HandleRights(Exchange& exchange);
  absl::Status HandleShare(Exchange& exchange);
  absl::Status HandleAdmin(Exchange& exchange, absl::string_view name);
  absl::Status HandleTraffic(Exchange& exchange);
  absl::Status HandleMetrics(Exchange& exchange) const;
  absl::Status SendSession(Exchange& exchange) const;
  std::string S3Url(const Request& request) const;

  const ConsoleOptions options_;
  Endpoint& endpoint_;
  client::Client& client_;
  Archives archives_;
  Logins logins_;
  OpenIdLogins openid_;
  admin::Service admin_;
};

// The JSON bodies of the console's requests and responses. Malformed input is InvalidRequest.

absl::StatusOr<nlohmann::json> ReadJsonObject(const Request& request);
// Empty if it is absent or null.
absl::StatusOr<std::string> StringField(const nlohmann::json& object, const char* name);

absl::Status SendJson(const nlohmann::json& body, Response& response);
// Returns the error's code and status. Sends nothing if the response has begun.
S3Error SendJsonError(const absl::Status& status, Response& response);

}  // namespace ballast::s3::console
