// SPDX-License-Identifier: Apache-2.0
#include "common/cli/verb.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"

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
  for (const std::unique_ptr<Verb>& verb : verbs) {
    if (verb->name == wanted) {
      return verb.get();
    }
  }
  return nullptr;
}

Flag* Verb::FindSetting(const std::string& setting) {
  for (Flag& flag : flags) {
    // --help, --version and --config store no value.
    if (flag.take && (flag.name == "--" + setting || flag.alias == "--" + setting)) {
      return &flag;
    }
  }
  for (Flag& positional : positionals) {
    if (positional.alias == setting) {
      return &positional;
    }
  }
  return nullptr;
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
