// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "client/master/retry_loop.h"
#include "common/cli/text_file.h"

namespace ballast::s3 {

// The text of the file that `flag` names, without the white space around it.
inline absl::StatusOr<std::string> ReadFlagFile(absl::string_view flag, const std::string& path) {
  const absl::StatusOr<std::string> text = cli::ReadTextFile(path);
  if (!text.ok()) return client::Annotate(text.status(), absl::StrCat(flag, ": "));
  return std::string(absl::StripAsciiWhitespace(*text));
}

}  // namespace ballast::s3
