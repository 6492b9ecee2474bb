// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/env/sockets/byte_stream.h"
#include "protos/chunkserver_bulk.pb.h"

namespace ballast {

// The framing of the bulk transport (common/rpc/bulk/FORMATS.md).

// The client sends one of these, and the server repeats it. The first letter says whether TLS follows.
inline constexpr absl::string_view kBulkTlsGreeting = "BALLAST1";
inline constexpr absl::string_view kBulkPlainGreeting = "bALLAST1";
// The server's reply if it has no room for another connection yet.
inline constexpr absl::string_view kBulkBusyGreeting = "BUSY....";
inline constexpr size_t kBulkHeaderBytesMax = 4096;

// Requires: data.size() <= kBulkPayloadBytesMax. INTERNAL if the header is too long.
absl::Status SendFrame(ByteStream& stream, const v1::BulkFrame& header,
                       absl::string_view data = {});

// Reads a header, and returns the length of its data, which the caller reads next. That is at most
// kBulkPayloadBytesMax. The errors of the stream, and:
//   INTERNAL   the frame is malformed or too long
absl::StatusOr<size_t> ReceiveFrame(ByteStream& stream, v1::BulkFrame& header);

// RESOURCE_EXHAUSTED for kBulkBusyGreeting, and UNIMPLEMENTED if the peer sent something else.
absl::Status ReceiveGreeting(ByteStream& stream, absl::string_view greeting);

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
