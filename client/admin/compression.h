// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "client/client.h"

namespace ballast::client {

// Changes the store's setting.
absl::Status SetCompression(Client& client, bool on);

// Turns compression on if no group of masters has ever joined and nobody has chosen a setting. The
// controller's default must stay "off", because an upgraded store replays its log from that default.
absl::Status CompressIfNew(Client& client);

}  // namespace ballast::client
