// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "protos/object_info.pb.h"

namespace ballast::s3 {

// The CRC32C of the plaintext; absent if an encrypted object was stored without one.
std::optional<uint32_t> PlainCrc32cOf(const v1::ObjectInfo& object);

}  // namespace ballast::s3
