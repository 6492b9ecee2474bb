// SPDX-License-Identifier: Apache-2.0
#include "common/cli/text_file.h"

#include <cerrno>
#include <fstream>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"

namespace ballast::cli {

absl::StatusOr<std::string> NormalizeText(absl::string_view text) {
  if (absl::StrContains(text, '\0')) {
    return absl::InvalidArgumentError("the file is UTF-16 or binary; save it as UTF-8");
  }
  absl::ConsumePrefix(&text, "\xef\xbb\xbf");
  return absl::StrReplaceAll(absl::StrReplaceAll(text, {{"\r\n", "\n"}}), {{"\r", "\n"}});
}

absl::StatusOr<std::string> ReadTextFile(const std::string& path) {
  std::string text(MiB(1) + 1, '\0');
  std::ifstream file(path, std::ios::binary);
  if (file.read(text.data(), std::ssize(text))) {
    return absl::InvalidArgumentError("the file is larger than 1 MiB");
  }
  if (!file.eof()) {
    return absl::InvalidArgumentError("the file cannot be read: " +
                                      std::generic_category().message(errno));
  }
  text.resize(file.gcount());
  return NormalizeText(text);
}

}  // namespace ballast::cli
