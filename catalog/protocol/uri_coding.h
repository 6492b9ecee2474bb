// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// Percent encoding as S3 clients use it. Pure.

namespace ballast::s3 {

enum class Plus { kIsPlus, kIsSpace };

// kInvalidUri for a `%` without two hex digits behind it.
absl::StatusOr<std::string> UriDecode(absl::string_view encoded, Plus plus);

// The one form that signatures are made over: all but letters, digits and -._~ as %XX in capitals.
enum class Slash { kEncoded, kKept };
std::string UriEncode(absl::string_view text, Slash slash);

}  // namespace ballast::s3
