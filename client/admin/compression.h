// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "client/client.h"

namespace ballast::client {

// Changes the store's setting. In a new store, it waits up to 5 s for the controllers' feature level.
//   NOT_SUPPORTED_YET  a controller is down or of an earlier release; the message is for the operator
absl::Status SetCompression(Client& client, bool on);

// Turns compression on if no group of masters has ever joined and nobody has chosen a setting. The
// controller's default must stay "off", because an upgraded store replays its log from that default.
// Fails like SetCompression.
absl::Status CompressIfNew(Client& client);

}  // namespace ballast::client
