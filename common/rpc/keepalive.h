// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/support/channel_arguments.h>

namespace ballast {

// While a call is open, pings a peer that was silent for `after_ms`, and disconnects if it does not respond
// within `timeout_ms`.
inline void SetKeepalive(grpc::ChannelArguments& arguments, int after_ms, int timeout_ms) {
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, after_ms);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, timeout_ms);
  // Newer versions of gRPC apply this one instead, whose default is a minute.
  arguments.SetInt("grpc.http2.ping_timeout_ms", timeout_ms);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
}

}  // namespace ballast
