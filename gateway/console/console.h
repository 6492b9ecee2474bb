// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "common/cli/command_line.h"
#include "gateway/s3/endpoint.h"
#include "gateway/s3/endpoint_flags.h"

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

}  // namespace ballast::s3::console
