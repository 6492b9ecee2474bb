// SPDX-License-Identifier: Apache-2.0
#include "common/cli/verb.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "absl/numeric/int128.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/ip_network.h"
#include "common/cli/command_line.h"

namespace ballast::cli {
namespace {

constexpr size_t kColumn = 30;  // where explanations begin

// "name" and its explanation, below it if the name is long.
std::string Line(const std::string& name, const std::string& help) {
  const std::string left = "  " + name;
  const std::string gap = left.size() < kColumn ? std::string(kColumn - left.size(), ' ')
                                                : "\n" + std::string(kColumn, ' ');
  return absl::StrCat(left, gap, help, "\n");
}

std::string FlagLine(const Flag& flag) {
  std::string name = flag.shown;
  if (!flag.is_switch()) {
    absl::StrAppend(&name, " ", flag.type);
  }
  if (!flag.default_text.empty()) {
    absl::StrAppend(&name, "=", flag.default_text);
  }
  if (flag.repeated && flag.name[0] != '-') {
    name += " ...";
  }
  if (flag.required) {
    name += " REQUIRED";
  }
  if (!flag.environment.empty()) {
    absl::StrAppend(&name, " (Env:", flag.environment, ")");
  }
  return Line(name, flag.help);
}

std::string SubcommandsText(const Verb& verb) {
  std::string text;
  std::set<std::string> listed;
  for (const auto& [heading, names] : verb.sections) {
    absl::StrAppend(&text, "\nSubcommands for ", heading, ":\n");
    for (const std::string& name : names) {
      const Verb* const below = verb.Find(name);
      CHECK(below != nullptr) << name;
      text += Line(name, below->help);
      listed.insert(name);
    }
  }
  if (listed.size() < verb.verbs.size()) text += "\nSubcommands:\n";
  for (const std::unique_ptr<Verb>& below : verb.verbs) {
    if (!listed.contains(below->name)) text += Line(below->name, below->help);
  }
  return text;
}

}  // namespace

Verb* Verb::Find(const std::string& wanted) const {
  const auto found = std::ranges::find(verbs, wanted, &Verb::name);
  return found == verbs.end() ? nullptr : found->get();
}

Flag* Verb::FindSetting(const std::string& setting) {
  for (Flag& flag : flags) {
    // --help, --version and --config store no value.
    if (flag.take && (flag.name == "--" + setting || flag.alias == "--" + setting)) {
      return &flag;
    }
  }
  const auto found = std::ranges::find(positionals, setting, &Flag::alias);
  return found == positionals.end() ? nullptr : &*found;
}

std::string Verb::Path() const {
  return parent == nullptr ? name : absl::StrCat(parent->Path(), " ", name);
}

std::string HelpText(const Verb& verb) {
  std::string text = absl::StrCat(verb.help, "\nUsage: ", verb.Path(), " [OPTIONS]");
  for (const Flag& positional : verb.positionals) {
    const std::string shown = positional.name + (positional.repeated ? "..." : "");
    absl::StrAppend(&text, " ", positional.required ? shown : "[" + shown + "]");
  }
  absl::StrAppend(&text,
                  verb.verbs.empty()         ? ""
                  : verb.positionals.empty() ? " SUBCOMMAND"
                                             : " | SUBCOMMAND",
                  "\n");
  if (!verb.positionals.empty()) {
    text += "\nPositionals:\n";
    for (const Flag& positional : verb.positionals) {
      text += FlagLine(positional);
    }
  }
  text += "\nOptions:\n";
  for (const Flag& flag : verb.flags) {
    text += FlagLine(flag);
  }
  text += SubcommandsText(verb);
  if (!verb.footer.empty()) {
    absl::StrAppend(&text, "\n", verb.footer, "\n");
  }
  return text;
}

}  // namespace ballast::cli

namespace ballast {
namespace {

constexpr size_t kFractionDigitsMax = 18;  // 10^18 * 1 TiB fits into 128 bits

struct Unit {
  absl::string_view name;
  uint64_t bytes;
};
constexpr Unit kUnits[] = {{"", 1},
                           {"B", 1},
                           {"KiB", KiB(1)},
                           {"MiB", MiB(1)},
                           {"GiB", GiB(1)},
                           {"TiB", TiB(1)},
                           {"KB", 1000},
                           {"MB", 1'000'000},
                           {"GB", 1'000'000'000},
                           {"TB", 1'000'000'000'000}};

}  // namespace

bool ParseNumber(absl::string_view text, uint64_t* value) {
  // SimpleAtoi alone would take blanks and signs.
  return !text.empty() && std::all_of(text.begin(), text.end(), absl::ascii_isdigit) &&
         absl::SimpleAtoi(text, value);
}

bool ParseBytes(absl::string_view text, uint64_t* bytes) {
  const size_t unit_at = std::min(text.find_first_not_of("0123456789."), text.size());
  const auto* const unit = std::find_if(std::begin(kUnits), std::end(kUnits), [&](const Unit& u) {
    return u.name == text.substr(unit_at);
  });
  const absl::string_view number = text.substr(0, unit_at);
  const size_t point = std::min(number.find('.'), number.size());
  uint64_t whole = 0;
  if (unit == std::end(kUnits) || !ParseNumber(number.substr(0, point), &whole)) {
    return false;
  }
  absl::uint128 total = absl::uint128(whole) * unit->bytes;
  if (point < number.size()) {
    absl::string_view digits = number.substr(point + 1);
    uint64_t fraction = 0;
    if (digits.size() > kFractionDigitsMax || !ParseNumber(digits, &fraction)) {
      return false;
    }
    absl::uint128 scale = 1;
    for (size_t i = 0; i < digits.size(); ++i) {
      scale *= 10;
    }
    const absl::uint128 part = absl::uint128(fraction) * unit->bytes;
    if (part % scale != 0) {
      return false;
    }
    total += part / scale;
  }
  *bytes = absl::Uint128Low64(total);
  return absl::Uint128High64(total) == 0;
}

bool IsBareIpv6(absl::string_view address) {
  return absl::StrContains(HostOfAddress(address), ':') && !absl::StartsWith(address, "[");
}

bool ParseTimeSpan(absl::string_view text, absl::Duration unit, absl::Duration* span) {
  uint64_t days = 0;
  const size_t after_days = text.find('d') + 1;
  if (after_days != 0 && !ParseNumber(text.substr(0, after_days - 1), &days)) return false;
  const bool has_only_days = after_days != 0 && after_days == text.size();
  if (!absl::ParseDuration(has_only_days ? "0" : text.substr(after_days), span) ||
      *span < absl::ZeroDuration()) {
    return false;
  }
  *span += absl::Hours(24) * static_cast<double>(days);
  return *span < absl::InfiniteDuration() && *span % unit == absl::ZeroDuration();
}

}  // namespace ballast
