// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// The server's small files are text that a person can read, closed by a line with its checksum
// (docs/internals/formats/chunk_server_folder.md).

namespace ballast::chunkserver {

// `body`: a title line and further lines, each with its line feed.
std::string SealText(absl::string_view body);

// The lines between title and checksum; `path` is for the message. Any input is safe.
//   DATA_LOSS   it is damaged, or has another title
absl::StatusOr<std::vector<std::string>> UnsealText(absl::string_view path, absl::string_view title,
                                                    absl::string_view content);

}  // namespace ballast::chunkserver
