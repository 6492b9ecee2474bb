// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/cli/command_line.h"
#include "common/cli/verb.h"

namespace ballast {
namespace {

using cli::Flag;
using cli::Verb;

template <typename Number>
std::string TakeNumber(const std::string& text, Number* value) {
  uint64_t number = 0;
  if (!ParseNumber(text, &number)) {
    return absl::StrCat("'", text, "' is not a whole number");
  }
  if (number > std::numeric_limits<Number>::max()) {
    return absl::StrCat("'", text, "' is too large");
  }
  *value = static_cast<Number>(number);
  return "";
}

std::string CheckAddress(absl::string_view text) {
  if (absl::StrContains(text, "://")) {
    return "expected HOST:PORT, not a URL";  // not quoted: a URL may contain a password
  }
  return IsBareIpv6(text)
             ? absl::StrCat(
                   "'", text,
                   "' is an IPv6 address without brackets; use [ADDRESS]:PORT, such as [::1]:7400")
             : "";
}

std::string TakeSwitch(const std::string& text, bool* value) {
  const std::string word = absl::AsciiStrToLower(text);
  *value = word == "true" || word == "on" || word == "yes" || word == "1";
  return *value || word == "false" || word == "off" || word == "no" || word == "0"
             ? ""
             : absl::StrCat("'", text, "' is neither true nor false");
}

}  // namespace

FlagSet::FlagSet(Verb* verb, std::string environment_prefix)
    : verb_(verb), prefix_(std::move(environment_prefix)) {
  Add("-h,--help", "", "Print this help and exit.").environment.clear();
}

Flag& FlagSet::Add(const std::string& name, const std::string& type, const std::string& help) {
  Flag& flag = verb_->flags.emplace_back();
  flag.shown = name;
  flag.name = name.substr(name.find("--"));
  flag.letter = name.size() > 2 && name[2] == ',' ? name[1] : 0;
  flag.type = type;
  flag.help = help;
  if (reads_environment_) {
    flag.environment =
        absl::StrCat(prefix_, "_",
                     absl::AsciiStrToUpper(absl::StrReplaceAll(flag.name.substr(2), {{"-", "_"}})));
  }
  last_ = &flag;
  return flag;
}

Flag& FlagSet::AddPositional(const std::string& name, const std::string& help, bool required) {
  Flag& flag = verb_->positionals.emplace_back();
  flag.name = flag.shown = name;
  flag.type = "TEXT";
  flag.help = help;
  flag.required = required;
  last_ = &flag;
  return flag;
}

FlagSet& FlagSet::String(const std::string& name, std::string* value, const std::string& help) {
  Flag& flag = Add(name, "TEXT", help);
  flag.default_text = *value;
  flag.take = [value](const std::string& text, bool) {
    *value = text;
    return std::string();
  };
  return *this;
}

FlagSet& FlagSet::String(const std::string& name, std::optional<std::string>* value,
                         const std::string& help) {
  Add(name, "TEXT", help).take = [value](const std::string& text, bool) {
    *value = text;
    return std::string();
  };
  return *this;
}

FlagSet& FlagSet::Secret(const std::string& name, std::string* value, const std::string& help) {
  String(name, value, help);
  last_->default_text.clear();
  last_->secret = true;
  return *this;
}

FlagSet& FlagSet::Address(const std::string& name, std::string* value, const std::string& help) {
  String(name, value, help);
  last_->take = [value](const std::string& text, bool) {
    *value = text;
    return CheckAddress(text);
  };
  return *this;
}

FlagSet& FlagSet::Addresses(const std::string& name, std::vector<std::string>* values,
                            const std::string& help) {
  Flag& flag = Add(name, "TEXT", help);
  flag.default_text = absl::StrJoin(*values, ",");
  flag.repeated = true;
  flag.take = [values](const std::string& text, bool first) {
    if (first) {
      values->clear();
    }
    std::string wrong;
    for (const absl::string_view part : absl::StrSplit(text, ',')) {
      values->emplace_back(part);
      wrong = wrong.empty() ? CheckAddress(part.substr(part.find('=') + 1)) : wrong;
    }
    return wrong;
  };
  return *this;
}

FlagSet& FlagSet::Texts(const std::string& name, std::vector<std::string>* values,
                        const std::string& help) {
  Flag& flag = Add(name, "TEXT", help);
  flag.repeated = true;
  flag.take = [values](const std::string& text, bool first) {
    if (first) {
      values->clear();
    }
    values->push_back(text);
    return std::string();
  };
  return *this;
}

FlagSet& FlagSet::Each(const std::string& name, std::function<void(const std::string&)> take,
                       const std::string& help) {
  Flag& flag = Add(name, "TEXT", help);
  flag.repeated = true;
  flag.take = [take = std::move(take)](const std::string& text, bool) {
    take(text);
    return std::string();
  };
  return *this;
}

FlagSet& FlagSet::Uint(const std::string& name, uint32_t* value, const std::string& help) {
  Flag& flag = Add(name, "UINT", help);
  flag.default_text = absl::StrCat(*value);
  flag.take = [value](const std::string& text, bool) { return TakeNumber(text, value); };
  return *this;
}

FlagSet& FlagSet::Uint(const std::string& name, uint64_t* value, const std::string& help) {
  Flag& flag = Add(name, "UINT", help);
  flag.default_text = absl::StrCat(*value);
  flag.take = [value](const std::string& text, bool) { return TakeNumber(text, value); };
  return *this;
}

FlagSet& FlagSet::Bool(const std::string& name, bool* value, const std::string& help) {
  Add(name, "", help).take = [value](const std::string& text, bool) {
    return TakeSwitch(text, value);
  };
  return *this;
}

FlagSet& FlagSet::Bytes(const std::string& name, uint64_t* value, const std::string& help) {
  Flag& flag = Add(name, "BYTES", help);
  flag.default_text = *value == 0 ? "0" : absl::StrReplaceAll(FormatBytes(*value), {{" ", ""}});
  flag.take = [value](const std::string& text, bool) {
    return ParseBytes(text, value) ? std::string()
                                   : absl::StrCat("'", text,
                                                  "' is not a valid size; use a whole number of "
                                                  "bytes such as 64MiB, 10GB or 4096");
  };
  return *this;
}

FlagSet& FlagSet::Duration(const std::string& name, absl::Duration* value,
                           const std::string& help) {
  Flag& flag = Add(name, "DURATION", help);
  flag.default_text = absl::FormatDuration(*value);
  flag.take = [value](const std::string& text, bool) {
    return ParseTimeSpan(text, absl::Nanoseconds(1), value)
               ? std::string()
               : absl::StrCat("'", text,
                              "' is not a valid duration; use a value such as 5s, 200ms or 1h30m");
  };
  return *this;
}

FlagSet& FlagSet::Positional(const std::string& name, std::string* value, const std::string& help,
                             bool required) {
  AddPositional(name, help, required).take = [value](const std::string& text, bool) {
    *value = text;
    return std::string();
  };
  return *this;
}

FlagSet& FlagSet::Positionals(const std::string& name, std::vector<std::string>* values,
                              const std::string& help, bool required) {
  Flag& flag = AddPositional(name, help, required);
  flag.repeated = true;
  flag.take = [values](const std::string& text, bool) {
    values->push_back(text);
    return std::string();
  };
  return *this;
}

FlagSet& FlagSet::Environment(const std::string& variable) {
  CHECK(last_ != nullptr);
  last_->environment = variable;
  return *this;
}

FlagSet& FlagSet::NoEnvironment() {
  reads_environment_ = false;
  return *this;
}

FlagSet& FlagSet::Alias(const std::string& name) {
  CHECK(last_ != nullptr);
  last_->alias = name;
  return *this;
}

FlagSet& FlagSet::Required() {
  CHECK(last_ != nullptr);
  last_->required = true;
  return *this;
}

FlagSet& FlagSet::Footer(const std::string& text) {
  verb_->footer = text;
  return *this;
}

}  // namespace ballast
