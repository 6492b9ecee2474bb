// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/string_view.h"

// Hashes and signatures over short texts; checksum.h has those over bodies. All results are raw
// bytes.

namespace ballast::s3 {

std::string Sha256(absl::string_view text);
std::string HmacSha256(absl::string_view key, absl::string_view text);
std::string HmacSha512(absl::string_view key, absl::string_view text);
std::string HmacSha1(absl::string_view key, absl::string_view text);

// The time it takes tells nothing but the lengths.
bool EqualSecrets(absl::string_view a, absl::string_view b);

}  // namespace ballast::s3
