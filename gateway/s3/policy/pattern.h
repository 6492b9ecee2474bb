// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "gateway/s3/policy/context.h"

namespace ballast::s3::iam {

struct PatternSyntax {
  bool wildcards = false;  // * for any text, including slashes, and ? for one character
  bool ignores_case = false;
};

// A text of a policy, with wildcards and variables such as ${aws:username}. Pure.
//
// The value of a variable is literal text, even if it contains a wildcard. If a variable has neither
// a value nor a default, the pattern matches nothing.
class Pattern {
 public:
  // Without variables.
  static Pattern Plain(absl::string_view text, PatternSyntax syntax);
  // INVALID_ARGUMENT for a variable that is malformed or not a supported key.
  static absl::StatusOr<Pattern> WithVariables(absl::string_view text, PatternSyntax syntax);

  bool Matches(absl::string_view text, const Context& context) const;
  // Whether it has neither wildcards nor variables.
  bool IsFixed() const;

 private:
  struct Variable {
    size_t position;  // in symbols_
    std::string key;
    std::optional<std::string> fallback;
  };

  void Append(absl::string_view text, bool wildcards, std::u16string& symbols) const;
  bool MatchSymbols(const std::u16string& symbols, absl::string_view text) const;

  bool ignores_case_ = false;
  std::u16string symbols_;  // bytes, and two values above them for the wildcards
  std::vector<Variable> variables_;
};

}  // namespace ballast::s3::iam
