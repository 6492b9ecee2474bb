// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "s3/api/options.h"

namespace ballast::s3 {

class Router;
class TrafficHistory;
class UsageMeter;

// Makes the options of a client those that an endpoint wants: a request outlives a change of leader and a lost
// chunk server, but is not held for longer than its sender waits; and many go on side by side, each with little
// memory.
void PrepareClient(client::ClientOptions& options);

// The S3 endpoint of a cluster: everything but the process around it. It keeps nothing: any number of them may
// stand before one cluster. Thread-safe. `client` outlives it.
class Endpoint {
 public:
  // Serves when it returns. Fails if the address is taken or the certificate unfit.
  static absl::StatusOr<std::unique_ptr<Endpoint>> Start(const EndpointOptions& options,
                                                         client::Client& client);
  ~Endpoint();

  int port() const;
  int website_port() const;  // 0: there is none
  // For the console.
  Router& router();
  TrafficHistory& traffic();
  UsageMeter* usage_meter();  // null if it counts no usage
  std::vector<Drainable*> drainables();
  // Refuses the requests that wait for admission, so that no port waits for them when it stops.
  void StopQueueing();
  // Lets requests under way end for so long.
  void Stop(absl::Duration grace);

 private:
  struct State;
  explicit Endpoint(std::unique_ptr<State> state);
  const std::unique_ptr<State> state_;
};

}  // namespace ballast::s3
