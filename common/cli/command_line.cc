// SPDX-License-Identifier: Apache-2.0
#include "common/cli/command_line.h"

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/printable.h"
#include "common/cli/config_file.h"
#include "common/cli/descriptors.h"
#include "common/cli/inherited_state.h"
#include "common/cli/verb.h"

namespace ballast {
namespace {

using cli::ConfigEntry;
using cli::Flag;
using cli::Verb;

constexpr char kHelp[] = "--help";
constexpr char kVersion[] = "--version";
constexpr char kConfig[] = "--config";

// The name in a mistyped flag, without the value, which may be a secret.
std::string NameIn(const std::string& text) { return text.substr(0, text.find_first_of("=: \t")); }

// One parse: walks down the verbs while it gives flags their values. Functions return what is
// wrong, or "".
class Parser {
 public:
  explicit Parser(Verb* root) : verb_(root) {}

  Verb& verb() const { return *verb_; }
  const std::set<const Flag*>& given() const { return given_; }
  bool wants_help() const { return wants_help_; }
  bool wants_version() const { return wants_version_; }

  std::string Arguments(const std::vector<std::string>& arguments) {
    bool flags_over = false;
    for (size_t i = 0; i < arguments.size(); ++i) {
      const std::string& argument = arguments[i];
      std::string wrong;
      if (!flags_over && argument == "--") {
        flags_over = true;
      } else if (!flags_over && absl::StartsWith(argument, "--")) {
        wrong = LongFlag(arguments, &i);
      } else if (!flags_over && argument.size() > 1 && argument[0] == '-') {
        wrong = Letters(arguments, &i);
      } else if (TakesSubcommand(argument)) {
        Verb* const below = verb_->Find(argument);
        if (below == nullptr) return absl::StrCat("unknown subcommand '", argument, "'");
        verb_ = below;
      } else {
        wrong = Positional(argument);
      }
      if (!wrong.empty()) {
        return wrong;
      }
    }
    return ReturnToParent();
  }

  std::string ConfigFile() {
    if (config_.empty()) {
      return "";
    }
    std::vector<ConfigEntry> entries;
    std::string wrong = cli::ReadConfig(config_, &entries);
    const std::set<const Flag*> by_command_line = given_;
    for (size_t i = 0; i < entries.size() && wrong.empty(); ++i) {
      wrong = Entry(entries[i], by_command_line);
      if (!wrong.empty()) {
        wrong = absl::StrCat("line ", entries[i].line, ": ", wrong);
      }
    }
    return wrong.empty() ? "" : absl::StrCat(config_, ": ", wrong);
  }

  std::string Environment() {
    for (Verb* verb = verb_; verb != nullptr; verb = verb->parent) {
      for (std::deque<Flag>* flags : {&verb->positionals, &verb->flags}) {
        for (Flag& flag : *flags) {
          const char* const value =
              flag.environment.empty() ? nullptr : ::getenv(flag.environment.c_str());
          if (value == nullptr || *value == '\0' || given_.contains(&flag)) {
            continue;
          }
          const std::string wrong = Take(flag, value);
          if (!wrong.empty()) {
            return absl::StrCat(flag.environment, ": ", wrong);
          }
        }
      }
    }
    return "";
  }

  std::string CheckComplete() const {
    if (!verb_->verbs.empty() && verb_->positionals.empty()) {
      return absl::StrCat(
          "missing subcommand: ",
          absl::StrJoin(verb_->verbs, ", ", [](std::string* out, const auto& below) {
            absl::StrAppend(out, below->name);
          }));
    }
    for (const Verb* verb = verb_; verb != nullptr; verb = verb->parent) {
      for (const std::deque<Flag>* flags : {&verb->positionals, &verb->flags}) {
        for (const Flag& flag : *flags) {
          if (flag.required && !given_.contains(&flag)) {
            return absl::StrCat(flag.name, " is missing");
          }
        }
      }
    }
    return "";
  }

 private:
  bool TakesSubcommand(const std::string& argument) const {
    if (verb_->positionals.empty()) return !verb_->verbs.empty();
    return !given_.contains(&verb_->positionals.front()) && verb_->Find(argument) != nullptr;
  }

  // Below a verb with positional arguments, a subcommand's name alone is such an argument.
  std::string ReturnToParent() {
    if (verb_->parent == nullptr || verb_->parent->positionals.empty() || wants_help_) return "";
    const auto is_given = [this](const Flag& flag) { return given_.contains(&flag); };
    if (absl::c_any_of(verb_->positionals, is_given) || absl::c_any_of(verb_->flags, is_given))
      return "";
    return Positional(std::exchange(verb_, verb_->parent)->name);
  }

  // Of the verb or one above it; null if there is none.
  template <typename Is>
  Flag* FindFlag(const Is& is) const {
    for (Verb* verb = verb_; verb != nullptr; verb = verb->parent) {
      for (Flag& flag : verb->flags) {
        if (is(flag)) {
          return &flag;
        }
      }
    }
    return nullptr;
  }

  std::string Take(Flag& flag, const std::string& value) {
    const bool first = given_.insert(&flag).second;
    if (!first && !flag.repeated && !flag.is_switch()) {
      return "is given twice";
    }
    return flag.take(value, first);
  }

  std::string TakeNamed(Flag& flag, const std::string& value) {
    if (flag.name == kHelp) {
      wants_help_ = true;
    } else if (flag.name == kVersion) {
      wants_version_ = true;
    } else if (flag.name == kConfig) {
      config_ = value;
    } else if (const std::string wrong = Take(flag, value); !wrong.empty()) {
      return absl::StrCat(flag.name, ": ", wrong);
    }
    return "";
  }

  // --name, --name VALUE or --name=VALUE.
  std::string LongFlag(const std::vector<std::string>& arguments, size_t* i) {
    const std::string& argument = arguments[*i];
    const size_t equals = argument.find('=');
    const std::string name = argument.substr(0, equals);
    Flag* const flag = FindFlag([&](const Flag& f) { return f.name == name || f.alias == name; });
    if (flag == nullptr) {
      return NameIn(name) == name ? absl::StrCat("unknown flag ", name)
                                  : absl::StrCat("use ", NameIn(name), "=VALUE");
    }
    if (equals != std::string::npos) {
      return TakeNamed(*flag, argument.substr(equals + 1));
    }
    return flag->is_switch() ? TakeNamed(*flag, "true") : TakeNext(*flag, arguments, i);
  }

  // -l, -lq, -f VALUE or -fVALUE.
  std::string Letters(const std::vector<std::string>& arguments, size_t* i) {
    const std::string& argument = arguments[*i];
    for (size_t at = 1; at < argument.size(); ++at) {
      Flag* const flag = FindFlag([&](const Flag& f) { return f.letter == argument[at]; });
      if (flag == nullptr) {
        return absl::StrCat("unknown flag ", NameIn(argument),
                            "; put -- before arguments that start with a dash");
      }
      if (!flag->is_switch()) {
        return at + 1 < argument.size() ? TakeNamed(*flag, argument.substr(at + 1))
                                        : TakeNext(*flag, arguments, i);
      }
      if (std::string wrong = TakeNamed(*flag, "true"); !wrong.empty()) {
        return wrong;
      }
    }
    return "";
  }

  std::string TakeNext(Flag& flag, const std::vector<std::string>& arguments, size_t* i) {
    // In `--zone $UNSET --secret S`, the secret would be taken for something else and printed.
    if (*i + 1 == arguments.size() ||
        FindFlag([&](const Flag& f) { return f.secret && f.name == NameIn(arguments[*i + 1]); })) {
      return absl::StrCat(flag.name, " needs a value");
    }
    return TakeNamed(flag, arguments[++*i]);
  }

  std::string Positional(const std::string& argument) {
    for (Flag& positional : verb_->positionals) {
      if (positional.repeated || !given_.contains(&positional)) {
        const std::string wrong = Take(positional, argument);
        return wrong.empty() ? "" : absl::StrCat(positional.name, ": ", wrong);
      }
    }
    if (FindFlag([](const Flag& f) { return f.secret; }) != nullptr) {
      return "too many arguments";
    }
    return absl::StrCat("'", argument, "' is an unexpected argument");
  }

  std::string Entry(const ConfigEntry& entry, const std::set<const Flag*>& by_command_line) {
    Verb* section = verb_;
    while (section->parent != nullptr) {
      section = section->parent;
    }
    for (const absl::string_view word : absl::StrSplit(entry.section, ' ', absl::SkipEmpty())) {
      section = section->Find(std::string(word));
      if (section == nullptr) {
        return absl::StrCat("its section [", entry.section, "] names no subcommand");
      }
    }
    Flag* const flag = section->FindSetting(entry.name);
    if (flag == nullptr) {
      return cli::UnknownSetting(entry);
    }
    // The flags of another verb are for another time.
    const bool is_meant = section == verb_ || FindFlag([&](const Flag& f) { return &f == flag; });
    if (!is_meant || by_command_line.contains(flag)) {
      return "";
    }
    if (entry.values.empty()) {
      return flag->is_switch() ? Take(*flag, "true") : absl::StrCat(entry.name, " needs a value");
    }
    for (const std::string& value : entry.values) {
      if (const std::string wrong = Take(*flag, value); !wrong.empty()) {
        return absl::StrCat(entry.name, ": ", wrong);
      }
    }
    return "";
  }

  Verb* verb_;
  std::set<const Flag*> given_;
  std::string config_;
  bool wants_help_ = false;
  bool wants_version_ = false;
};

}  // namespace

std::string VersionText() { return "ballast " BALLAST_VERSION; }

// --- the program -------------------------------------------------------------------------------

struct CommandLine::State {
  std::string prefix;
  cli::Verb root;
  std::vector<std::unique_ptr<FlagSet>> sets;  // the program's first
};

CommandLine::CommandLine(const std::string& program, const std::string& description,
                         const std::string& environment_prefix)
    : state_(std::make_unique<State>()) {
  state_->prefix = environment_prefix;
  state_->root.name = program;
  state_->root.help = description;
  state_->sets.push_back(std::unique_ptr<FlagSet>(new FlagSet(&state_->root, environment_prefix)));
  FlagSet& global = *state_->sets.front();
  global.Add(kVersion, "", "Print the version and exit.").environment.clear();
  global.Add(kConfig, "FILE", "Read flags from this file (name = value lines).")
      .environment.clear();
}

CommandLine::~CommandLine() = default;

FlagSet& CommandLine::global() { return *state_->sets.front(); }

FlagSet& CommandLine::Verb(const std::string& name, const std::string& help) {
  cli::Verb* verb = &state_->root;
  FlagSet* set = nullptr;
  for (const std::string& word : std::vector<std::string>(absl::StrSplit(name, ' '))) {
    cli::Verb* below = verb->Find(word);
    if (below == nullptr) {
      below = verb->verbs.emplace_back(std::make_unique<cli::Verb>()).get();
      below->name = word;
      below->parent = verb;
      state_->sets.push_back(std::unique_ptr<FlagSet>(new FlagSet(below, state_->prefix)));
    }
    verb = below;
  }
  for (const std::unique_ptr<FlagSet>& one : state_->sets) {
    if (one->verb_ == verb) {
      set = one.get();
    }
  }
  verb->help = help;
  return *set;
}

void CommandLine::Section(const std::string& heading, std::vector<std::string> verbs) {
  state_->root.sections.emplace_back(heading, std::move(verbs));
}

CommandLine::Outcome CommandLine::Parse(const std::vector<std::string>& arguments) {
  Parser parser(&state_->root);
  Outcome outcome;
  std::string wrong = parser.Arguments(arguments);
  if (wrong.empty() && parser.wants_help()) {
    outcome.text = HelpText(parser.verb());
    return outcome;
  }
  if (wrong.empty() && parser.wants_version()) {
    outcome.text = VersionText() + "\n";
    return outcome;
  }
  for (const Flag* flag : parser.given()) outcome.on_command_line.insert(flag->name);
  for (const auto step : {&Parser::ConfigFile, &Parser::Environment}) {
    if (wrong.empty()) {
      wrong = (parser.*step)();
    }
  }
  if (wrong.empty()) {
    wrong = parser.CheckComplete();
  }
  const std::string path = parser.verb().Path();
  if (!wrong.empty()) {
    outcome.exit_code = 2;
    outcome.text =
        PrintableText(absl::StrCat(state_->root.name, ": ", wrong, " (see ", path, " --help)")) +
        "\n";
    return outcome;
  }
  outcome.proceed = true;
  outcome.verb = path.substr(std::min(path.size(), state_->root.name.size() + 1));
  for (const Flag* flag : parser.given()) {
    outcome.given.insert(flag->name);
  }
  return outcome;
}

std::string CommandLine::ParseOrExit(int argc, char** argv) {
  HoldStandardDescriptors();
  ResetInheritedState();
  AllowLargeFiles();
  const Outcome outcome = Parse(std::vector<std::string>(argv + 1, argv + argc));
  if (!outcome.proceed) {
    ::signal(SIGPIPE, SIG_IGN);  // whoever reads the help may go away in the middle
    WriteAll(outcome.exit_code == 0 ? STDOUT_FILENO : STDERR_FILENO, outcome.text);
    std::exit(outcome.exit_code);
  }
  return outcome.verb;
}

}  // namespace ballast
