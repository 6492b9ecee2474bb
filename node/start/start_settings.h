// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/public/client.h"

namespace ballast::standalone {

// As in StoreOptions.
struct SettingFlags {
  uint32_t replicas = 0;
  std::string erasure;
  std::string compression = "";
};

absl::Status CheckCompressionFlag(const std::string& value);

// Stores what the flags say, and the defaults of a new store. Returns the number of copies that is set now.
absl::StatusOr<uint32_t> ApplySettings(client::Client& client, const SettingFlags& flags,
                                       uint32_t replicas_at_first, std::vector<std::string>& notes);

}  // namespace ballast::standalone
