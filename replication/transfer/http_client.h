// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "client/public/cancellation.h"

namespace ballast::s3::importer {

using Headers = std::map<std::string, std::string>;  // names in lower case

// Empty if there is none.
std::string HeaderOf(const Headers& headers, const std::string& name);

// Returns the next bytes of a body, valid until the next call; none at its end.
using BodySource = std::function<absl::StatusOr<absl::string_view>()>;

struct HttpRequest {
  std::string method;
  std::string url;
  Headers headers;
  BodySource body;  // for PUT and POST; must give `body_bytes`
  uint64_t body_bytes = 0;
  // libcurl sends a request without a body again if a reused connection closes. This prevents it.
  bool at_most_once = false;
  absl::Duration silence_max = absl::Minutes(2);
};

// A response whose head has arrived. Buffers about a MiB. For one thread.
class HttpResponse {
 public:
  virtual ~HttpResponse() = default;
  virtual int status() const = 0;
  virtual const Headers& headers() const = 0;
  // As a BodySource. A truncated body is an error.
  virtual absl::StatusOr<absl::string_view> Read() = 0;
};

// HTTP/1.1 by libcurl, with persistent connections. Verifies certificates and follows no redirect.
// Thread-safe; must outlive its responses.
//
// Errors: UNAVAILABLE for the network, FAILED_PRECONDITION for certificates, CANCELLED, and those
// of the request's body.
class HttpClient {
 public:
  struct Options {
    std::string name;               // starts each error message
    std::string ca_file;            // empty: the system's authorities
    bool use_proxy = false;         // of http_proxy and https_proxy
    std::string certificates = "";  // PEM, instead of `ca_file`
    // If set, it is fetched whenever a response has been quiet for 3 s. A request then fails as
    // soon as the server ignores that too, however long its `silence_max` is.
    std::string probe_url = "";
    std::string proxy = "";  // http[s]://[USER:PASSWORD@]HOST[:PORT], whatever the environment says
  };

  explicit HttpClient(Options options);
  ~HttpClient();

  // `cancel` may be null; the request then has a few seconds.
  absl::StatusOr<std::unique_ptr<HttpResponse>> Send(HttpRequest request,
                                                     const client::Cancellation* cancel);

 private:
  struct Connection;
  class Transfer;

  const Options options_;
  absl::Mutex mu_;
  std::vector<std::unique_ptr<Connection>> idle_ ABSL_GUARDED_BY(mu_);
};

struct ProxyUrl {
  std::string url;
  std::string credentials;  // USER:PASSWORD, percent-encoded; may be empty
};
ProxyUrl SplitProxyUrl(absl::string_view url);

// Whether the error says that no connection could be made, or that one stalled.
bool IsUnreachable(const absl::Status& status);
// Whether it says the former, so that the server has not seen the request.
bool WasNotSent(const absl::Status& status);

}  // namespace ballast::s3::importer
