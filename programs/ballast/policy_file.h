// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "catalog/policy/policy.h"
#include "client/master/retry_loop.h"
#include "common/cli/text_file.h"

namespace ballast::client {

// The text of a policy in a file, or on standard input for "-". INVALID_ARGUMENT, also if it is empty.
inline absl::StatusOr<std::string> ReadPolicyFile(const std::string& path) {
  absl::StatusOr<std::string> text = cli::ReadTextFile(path == "-" ? "/dev/stdin" : path);
  if (text.ok() && !text->empty()) return s3::iam::UnwrapPolicy(*text);
  return absl::InvalidArgumentError(
      absl::StrCat(path, ": ", text.ok() ? "the file is empty" : text.status().message()));
}

// Adds the file to a refusal of its content, and the line if the refusal names an unknown member.
inline absl::Status InFile(const absl::Status& status, const std::string& path,
                           absl::string_view text) {
  if (!absl::IsInvalidArgument(status)) return status;
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(status.message(), "unexpected or repeated ");
  const absl::string_view name = parts.second.substr(0, parts.second.find(' '));
  const size_t at = name.empty() ? text.npos
                                 : std::min(text.find(absl::StrCat("\"", name)),
                                            text.find(absl::StrCat("<", name)));
  if (at == text.npos) return Annotate(status, path + ": ");
  return Annotate(status,
                  absl::StrCat(path, ": line ", absl::c_count(text.substr(0, at), '\n') + 1, ": "));
}

}  // namespace ballast::client
