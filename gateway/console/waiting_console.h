// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "gateway/console/console.h"
#include "gateway/s3/http/server.h"

namespace ballast::s3::console {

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
