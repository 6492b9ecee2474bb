// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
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

// Adds the file to a refusal of its content. It also adds the line, if the refusal names an unknown member, or
// a value or member that the text has only once.
inline absl::Status InFile(const absl::Status& status, const std::string& path,
                           absl::string_view text) {
  if (!absl::IsInvalidArgument(status)) return status;
  const auto find = [text](absl::string_view name, size_t from) {
    return std::min({text.find(absl::StrCat("\"", name, "\""), from),
                     text.find(absl::StrCat("\"", name, "s\""), from),
                     text.find(absl::StrCat("<", name, ">"), from),
                     text.find(absl::StrCat(">", name, "<"), from)});
  };
  const std::vector<absl::string_view> pieces = absl::StrSplit(status.message(), '\'');
  std::vector<absl::string_view> names;
  for (size_t i = 1; i + 1 < pieces.size(); i += 2) names.push_back(pieces[i]);
  for (const absl::string_view word :
       absl::StrSplit(status.message(), absl::ByAnyChar(" ,:;"), absl::SkipEmpty())) {
    if (absl::ascii_isupper(word.front())) names.push_back(word);
  }
  const std::pair<absl::string_view, absl::string_view> unknown =
      absl::StrSplit(status.message(), "unexpected or repeated ");
  size_t at = unknown.second.empty() ? text.npos
                                     : find(unknown.second.substr(0, unknown.second.find(' ')), 0);
  // Only the first name that is there: the later ones may be what the refusal suggests.
  const auto first =
      absl::c_find_if(names, [&](absl::string_view name) { return find(name, 0) != text.npos; });
  if (at == text.npos && first != names.end() && find(*first, find(*first, 0) + 1) == text.npos)
    at = find(*first, 0);
  if (at == text.npos) return Annotate(status, path + ": ");
  return Annotate(status,
                  absl::StrCat(path, ": line ", absl::c_count(text.substr(0, at), '\n') + 1, ": "));
}

}  // namespace ballast::client
