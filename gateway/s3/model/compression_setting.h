// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "protos/common.pb.h"

namespace ballast::s3 {

// The value of Bucket::compression after a return to the store's setting.
inline constexpr char kDefaultCompression[] = "default";

// INVALID_ARGUMENT unless it is "on", "off" or "default".
inline absl::StatusOr<v1::Compression> ParseCompression(absl::string_view text) {
  if (text == "on") return v1::COMPRESSION_ON;
  if (text == "off") return v1::COMPRESSION_OFF;
  if (text == kDefaultCompression) return v1::COMPRESSION_UNSPECIFIED;
  return absl::InvalidArgumentError("compression must be on, off or default");
}

}  // namespace ballast::s3
