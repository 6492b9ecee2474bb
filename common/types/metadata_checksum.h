// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "common/base/crc.h"

namespace ballast {

// The CRC32C of an object's metadata: of each name and value in order, as "LENGTH:BYTES". `entries` are pairs or
// messages. Logged commands depend on it, so it cannot change.
template <typename Entries>
uint32_t MetadataChecksum(const Entries& entries) {
  Crc32c crc;
  const auto add = [&crc](absl::string_view name, absl::string_view value) {
    crc = ExtendCrc32c(crc, absl::StrCat(name.size(), ":", name, value.size(), ":", value));
  };
  for (const auto& entry : entries) {
    if constexpr (requires { entry.first; }) {
      add(entry.first, entry.second);
    } else {
      add(entry.name(), entry.value());
    }
  }
  return crc.value;
}

}  // namespace ballast
