// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "client/client.h"
#include "common/cli/command_line.h"
#include "s3/config/endpoint_flags.h"
#include "s3/endpoint.h"
#include "s3/http/server.h"

namespace ballast::s3::console {

struct ConsoleFlags {
  std::string address;  // HOST:PORT or "off"; empty: port 9001 on the host of the S3 endpoint
  std::string public_url;
  std::string metrics_token;

  void AddTo(FlagSet& flags);
  // INVALID_ARGUMENT with one line that names the flag.
  absl::Status Validate() const;
  // Whether the S3 port serves the admin API. An operator who turned the console off does not want
  // access keys to administer the store.
  bool ServesAdminApi(const EndpointFlags& s3) const {
    return s3.admin_api.empty() ? address != "off" : s3.admin_api == "on";
  }

  // `s3` with the console's address.
  EndpointFlags ListenerOf(EndpointFlags s3) const;
};

class Routes;

// The web console of an S3 endpoint, on a port of its own and with the endpoint's certificate.
// Thread-safe. `endpoint` and `client` outlive it.
class Console {
 public:
  // Serves when it returns; null if it is off. Fails if the address is invalid or taken; the endpoint is not affected.
  // `cluster` is what `ballast --cluster` needs on this machine.
  static absl::StatusOr<std::unique_ptr<Console>> Start(const ConsoleFlags& flags,
                                                        const EndpointFlags& s3, Endpoint& endpoint,
                                                        client::Client& client,
                                                        const std::string& cluster);
  ~Console();

  // Where this machine finds it.
  const std::string& url() const { return url_; }
  // Whether other machines may reach it without TLS.
  bool exposed() const { return exposed_; }
  Drainable& drainable() { return server_->drainable(); }
  // Lets requests in flight end for at most `grace`.
  void Stop(absl::Duration grace);

 private:
  Console() = default;

  std::string url_;
  bool exposed_ = false;
  std::unique_ptr<Routes> routes_;
  std::unique_ptr<Server> server_;  // last: its threads use the routes
};

struct ConsoleOptions {
  ServerOptions http;
  std::string cluster;  // as for `ballast --cluster`
  std::string region;
  int s3_port = 0;
  std::string public_url;     // of S3, for links; empty: the console's host name with `s3_port`
  std::string metrics_token;  // empty: /metrics is served only if IsLocalScraper
};

// Sends the file of the web application at `path`; the build links them into the program. NOT_FOUND.
absl::Status SendPage(absl::string_view path, const Request& request, Response& response);

// Sends 503 with a page that shows `reason` as text, and reloads once the API is available.
absl::Status SendWaitingPage(absl::string_view reason, Response& response);

// Stands in for the console of a node that waits for its cluster. Every request gets 503 with the
// reason: as JSON for the API, and otherwise as a page that reloads once the console serves.
// Not thread-safe.
class WaitingConsole {
 public:
  WaitingConsole(const ConsoleFlags& flags, const EndpointFlags& s3);

  // Listens from the first call on, if the console is not off and its port is free.
  void Show(absl::string_view reason);
  // The same for a node that is busy with something else, which `sentence` describes.
  void ShowSentence(absl::string_view sentence);

 private:
  absl::Status Respond(const Request& request, Response& response);

  std::optional<ServerOptions> options_;
  absl::Mutex mu_;
  std::string reason_ ABSL_GUARDED_BY(mu_);
  std::unique_ptr<Server> server_;  // last: its threads read the reason
};

}  // namespace ballast::s3::console
