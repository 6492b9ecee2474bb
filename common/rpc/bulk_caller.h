// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/env/byte_stream.h"

namespace ballast {

// The client of one bulk connection, as the handler of its requests sees it.
class BulkCaller {
 public:
  virtual ~BulkCaller() = default;

  virtual ByteStream& stream() = 0;
  // A request has arrived that does the work of the RPC `method` ("/package.Service/Method"). Its
  // reads and writes fail after `timeout`. The errors are those of Authorize (rpc_roles.h).
  virtual absl::Status BeginRequest(absl::string_view method, absl::Duration timeout) = 0;

  // These two are thread-safe.
  virtual std::optional<SteadyTime> WaitingSince() const = 0;
  virtual void Disconnect() = 0;
};

// Waits for one request and serves it, on the connection's thread. False: close the connection.
using BulkHandler = std::function<bool(const std::shared_ptr<BulkCaller>&)>;

}  // namespace ballast
