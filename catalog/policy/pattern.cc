// SPDX-License-Identifier: Apache-2.0
#include "catalog/policy/pattern.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"

namespace ballast::s3::iam {
namespace {

constexpr char16_t kAnyText = 0x100;
constexpr char16_t kAnyCharacter = 0x101;
constexpr size_t kStepsPerMatch = 4;
constexpr size_t kStepsPerCopiedByte = 4;

char16_t SymbolOf(char c, bool ignores_case) {
  return static_cast<unsigned char>(ignores_case ? absl::ascii_tolower(c) : c);
}

size_t NextCharacter(absl::string_view text, size_t at) {
  do {
    ++at;
  } while (at < text.size() && (static_cast<unsigned char>(text[at]) & 0xC0) == 0x80);
  return at;
}

constexpr int64_t kUnlimitedSteps = std::numeric_limits<int64_t>::max();

thread_local RequestBudget* current_request = nullptr;
thread_local int64_t decision_steps_left = kUnlimitedSteps;

}  // namespace

Pattern Pattern::Plain(absl::string_view text, PatternSyntax syntax) {
  Pattern pattern;
  pattern.ignores_case_ = syntax.ignores_case;
  pattern.Append(text, syntax.wildcards, pattern.symbols_);
  return pattern;
}

absl::StatusOr<Pattern> Pattern::WithVariables(absl::string_view text, PatternSyntax syntax) {
  Pattern pattern = Plain("", syntax);
  const absl::Status malformed =
      absl::InvalidArgumentError(absl::StrCat("malformed variable in '", text, "'"));
  for (size_t begin = 0; (begin = text.find("${")) != text.npos;) {
    const size_t end = text.find('}', begin);
    if (end == text.npos) return malformed;
    pattern.Append(text.substr(0, begin), syntax.wildcards, pattern.symbols_);
    const absl::string_view inside = text.substr(begin + 2, end - begin - 2);
    text.remove_prefix(end + 1);
    if (inside == "*" || inside == "?" || inside == "$") {
      pattern.Append(inside, /*wildcards=*/false, pattern.symbols_);
      continue;
    }
    Variable variable{pattern.symbols_.size(), "", std::nullopt};
    const size_t comma = inside.find(',');
    ASSIGN_OR_RETURN(variable.key, ParseKey(absl::StripAsciiWhitespace(inside.substr(0, comma))));
    if (comma != inside.npos) {
      absl::string_view fallback = absl::StripAsciiWhitespace(inside.substr(comma + 1));
      if (!absl::ConsumePrefix(&fallback, "'") || !absl::ConsumeSuffix(&fallback, "'"))
        return malformed;
      variable.fallback = std::string(fallback);
    }
    pattern.variables_.push_back(std::move(variable));
  }
  pattern.Append(text, syntax.wildcards, pattern.symbols_);
  return pattern;
}

void Pattern::Append(absl::string_view text, bool wildcards, std::u16string& symbols) const {
  for (const char c : text) {
    symbols += wildcards && c == '*'   ? kAnyText
               : wildcards && c == '?' ? kAnyCharacter
                                       : SymbolOf(c, ignores_case_);
  }
}

bool Pattern::Matches(absl::string_view text, const Context& context) const {
  if (!DecisionBudget::Spend(kStepsPerMatch)) return false;
  if (variables_.empty()) return MatchSymbols(symbols_, text);
  std::u16string symbols;
  size_t copied = 0;
  size_t value_bytes = 0;
  for (const Variable& variable : variables_) {
    const auto found = context.find(variable.key);
    const bool has_value = found != context.end() && found->second.size() == 1;
    if (!has_value && !variable.fallback.has_value()) return false;
    const std::string& value = has_value ? found->second.front() : *variable.fallback;
    // Bounds the memory that a pattern with many variables takes.
    value_bytes += value.size();
    if (value_bytes > text.size()) return false;
    if (!DecisionBudget::Spend(kStepsPerCopiedByte * (value.size() + 1))) return false;
    symbols.append(symbols_, copied, variable.position - copied);
    copied = variable.position;
    Append(value, /*wildcards=*/false, symbols);
  }
  symbols.append(symbols_, copied);
  return MatchSymbols(symbols, text);
}

std::string Pattern::Beginning(const Context& context) const {
  std::string text;
  auto variable = variables_.begin();
  for (size_t at = 0; !ignores_case_; ++at) {
    for (; variable != variables_.end() && variable->position == at; ++variable) {
      const auto found = context.find(variable->key);
      if (found == context.end() || found->second.size() != 1) return text;
      text += found->second.front();
    }
    if (at == symbols_.size() || symbols_[at] >= kAnyText) break;
    text += static_cast<char>(symbols_[at]);
  }
  return text;
}

// Only the last * is ever retried, so the time is at most the product of the two lengths.
bool Pattern::MatchSymbols(const std::u16string& symbols, absl::string_view text) const {
  // The names of actions have a common beginning.
  if (!symbols.empty() && !text.empty() && symbols.back() < kAnyText &&
      symbols.back() != SymbolOf(text.back(), ignores_case_))
    return false;
  size_t next = 0;
  size_t after_star = symbols.npos;
  size_t star_end = 0;
  const int64_t steps_max = DecisionBudget::StepsLeft();
  int64_t steps = 0;
  size_t at = 0;
  for (; at < text.size() && steps <= steps_max; ++steps) {
    const bool more = next < symbols.size();
    if (more && symbols[next] == kAnyText) {
      after_star = ++next;
      if (next == symbols.size()) at = text.size();
      star_end = at;
    } else if (more && symbols[next] == kAnyCharacter) {
      ++next;
      at = NextCharacter(text, at);
    } else if (more && symbols[next] == SymbolOf(text[at], ignores_case_)) {
      ++next;
      ++at;
    } else if (after_star != symbols.npos) {
      next = after_star;
      at = star_end = NextCharacter(text, star_end);
    } else {
      break;
    }
  }
  return DecisionBudget::Spend(steps) && at == text.size() &&
         symbols.find_first_not_of(kAnyText, next) == symbols.npos;
}

bool Pattern::IsFixed() const {
  return variables_.empty() &&
         std::all_of(symbols_.begin(), symbols_.end(), [](char16_t c) { return c < kAnyText; });
}

RequestBudget::RequestBudget() : outer_(std::exchange(current_request, this)) {}

RequestBudget::~RequestBudget() { current_request = outer_; }

DecisionBudget::DecisionBudget(size_t policy_bytes) {
  decision_steps_left =
      kDecisionSteps + kDecisionStepsPerPolicyByte * static_cast<int64_t>(policy_bytes) +
      (current_request == nullptr ? kRequestStepsMax : current_request->steps_left_);
}

DecisionBudget::~DecisionBudget() {
  const int64_t left = std::exchange(decision_steps_left, kUnlimitedSteps);
  if (current_request == nullptr) return;
  current_request->steps_left_ = std::clamp<int64_t>(left, 0, current_request->steps_left_);
}

int64_t DecisionBudget::StepsLeft() { return decision_steps_left; }

bool DecisionBudget::Spend(size_t steps) {
  decision_steps_left -= static_cast<int64_t>(steps);
  return decision_steps_left >= 0;
}

}  // namespace ballast::s3::iam
