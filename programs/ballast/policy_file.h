// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "catalog/policy/policy.h"
#include "common/cli/text_file.h"

namespace ballast::client {

// The text of a policy in a file, or on standard input for "-". INVALID_ARGUMENT, also if it is empty.
inline absl::StatusOr<std::string> ReadPolicyFile(const std::string& path) {
  absl::StatusOr<std::string> text = cli::ReadTextFile(path == "-" ? "/dev/stdin" : path);
  if (text.ok() && !text->empty()) return s3::iam::UnwrapPolicy(*text);
  return absl::InvalidArgumentError(
      absl::StrCat(path, ": ", text.ok() ? "the file is empty" : text.status().message()));
}

}  // namespace ballast::client
