// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// Small files that people edit: config files and secrets. Errors are INVALID_ARGUMENT and quote
// neither the path nor the contents.

namespace ballast::cli {

// Removes a UTF-8 byte order mark and converts CRLF and CR to LF. Rejects UTF-16 and binary data.
absl::StatusOr<std::string> NormalizeText(absl::string_view text);

// Reads and normalizes a file or pipe of at most 1 MiB.
absl::StatusOr<std::string> ReadTextFile(const std::string& path);

}  // namespace ballast::cli
