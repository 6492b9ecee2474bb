// SPDX-License-Identifier: Apache-2.0
#include "common/cli/command_line.h"

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/base/printable.h"
#include "common/cli/descriptors.h"
#include "common/cli/text_file.h"
#include "common/cli/verb.h"

namespace ballast {
namespace {

using cli::Flag;
using cli::Verb;

constexpr char kHelp[] = "--help";
constexpr char kVersion[] = "--version";
constexpr char kConfig[] = "--config";

// A file of flags:
//
//   # a comment
//   listen = 127.0.0.1:7500         the rest of the line, without blanks around it and a comment
//   zone = "rack 7"                 exactly what is between the quotes; \" \\ \n \t \x1b as in C
//   path = 'C:\new'                 exactly what is between the quotes
//   voters = [ "1=a:1", "2=b:2" ]   several values, for a flag that takes them; on one line
//   json                            a switch
//   [group join]                    what follows is for this verb
//
// The text is UTF-8, with or without a byte order mark. Lines end with LF, CRLF or CR.

struct ConfigEntry {
  std::string section;  // "group join"; empty: the program's own flags
  std::string name;
  std::vector<std::string> values;  // empty: the name stands alone
  int line = 0;
};

void SkipBlanks(absl::string_view* text) { *text = absl::StripLeadingAsciiWhitespace(*text); }

bool IsEnd(absl::string_view rest) { return rest.empty() || rest[0] == '#'; }

// Takes a value in quotes off the front of `text`.
bool TakeQuoted(absl::string_view* text, std::string* value) {
  const char quote = (*text)[0];
  size_t end = 1;
  while (end < text->size() && (*text)[end] != quote) {
    end += quote == '"' && (*text)[end] == '\\' ? 2 : 1;
  }
  if (end >= text->size()) {
    return false;
  }
  const absl::string_view inner = text->substr(1, end - 1);
  text->remove_prefix(end + 1);
  if (quote == '"') {
    return absl::CUnescape(inner, value);
  }
  *value = std::string(inner);
  return true;
}

// Takes a value that ends before a comment or, in a list, before the next value.
bool TakeBare(absl::string_view* text, bool in_list, std::string* value) {
  size_t end = 0;
  while (end < text->size() && !(in_list && absl::StrContains(",]", (*text)[end])) &&
         !((*text)[end] == '#' && (end == 0 || absl::ascii_isspace((*text)[end - 1])))) {
    ++end;
  }
  *value = std::string(absl::StripTrailingAsciiWhitespace(text->substr(0, end)));
  text->remove_prefix(end);
  return !value->empty();
}

bool TakeValue(absl::string_view* text, bool in_list, std::string* value) {
  SkipBlanks(text);
  const bool quoted = !text->empty() && absl::StrContains("\"'", (*text)[0]);
  const bool taken = quoted ? TakeQuoted(text, value) : TakeBare(text, in_list, value);
  SkipBlanks(text);
  return taken;
}

bool TakeList(absl::string_view* text, std::vector<std::string>* values) {
  text->remove_prefix(1);
  SkipBlanks(text);
  while (!absl::StartsWith(*text, "]")) {
    if (!TakeValue(text, /*in_list=*/true, &values->emplace_back())) {
      return false;
    }
    if (absl::StartsWith(*text, ",")) {
      text->remove_prefix(1);
      SkipBlanks(text);
    } else if (!absl::StartsWith(*text, "]")) {
      return false;
    }
  }
  text->remove_prefix(1);
  SkipBlanks(text);
  return true;
}

// True if a word processor or a web page has replaced the quotes or spaces around a value.
bool HasTypography(absl::string_view value) {
  value = absl::StripAsciiWhitespace(value.substr(0, value.find(" #")));
  for (const absl::string_view mark : {"\u201c", "\u201d", "\u201e", "\u2018", "\u00a0"}) {
    if (absl::StartsWith(value, mark)) {
      return true;
    }
  }
  return absl::EndsWith(value, "\u00a0");
}

// "" or what is wrong with the line.
std::string ParseLine(absl::string_view line, std::string* section, ConfigEntry* entry) {
  if (line[0] == '[') {
    const size_t end = line.find(']');
    if (end == absl::string_view::npos ||
        !IsEnd(absl::StripLeadingAsciiWhitespace(line.substr(end + 1)))) {
      return "expected a section header of the form [SUBCOMMAND]";
    }
    *section =
        absl::StrReplaceAll(absl::StripAsciiWhitespace(line.substr(1, end - 1)), {{".", " "}});
    return "";
  }
  const size_t equals = line.find_first_of("=#");
  entry->name = std::string(absl::StripAsciiWhitespace(line.substr(0, equals)));
  if (entry->name.empty()) {
    return "the name before '=' is missing";
  }
  if (!std::all_of(entry->name.begin(), entry->name.end(), absl::ascii_isascii)) {
    return "the name contains a non-ASCII character, such as a no-break space or a long dash";
  }
  if (equals == absl::string_view::npos || line[equals] == '#') {
    return "";
  }
  absl::string_view rest = line.substr(equals + 1);
  SkipBlanks(&rest);
  if (HasTypography(absl::StripPrefix(rest, "["))) {
    return "the value has typographic quotes or a no-break space; use \" and plain spaces";
  }
  const bool taken = absl::StartsWith(rest, "[")
                         ? TakeList(&rest, &entry->values)
                         : TakeValue(&rest, /*in_list=*/false, &entry->values.emplace_back());
  return taken && IsEnd(rest)
             ? ""
             : "expected a value of the form text, \"text\" or [ \"one\", \"two\" ]";
}

// Returns what is wrong, with the line's number, or "".
std::string ParseConfig(absl::string_view text, std::vector<ConfigEntry>* entries) {
  const absl::StatusOr<std::string> lines = cli::NormalizeText(text);
  if (!lines.ok()) {
    return std::string(lines.status().message());
  }
  std::string section;
  int number = 0;
  for (absl::string_view line : absl::StrSplit(*lines, '\n')) {
    ++number;
    line = absl::StripAsciiWhitespace(line);
    if (IsEnd(line)) {
      continue;
    }
    ConfigEntry entry;
    const std::string wrong = ParseLine(line, &section, &entry);
    if (!wrong.empty()) {
      return absl::StrCat("line ", number, ": ", wrong);
    }
    if (!entry.name.empty()) {
      entry.section = section;
      entry.line = number;
      entries->push_back(std::move(entry));
    }
  }
  return "";
}

// The same for the file at `path`.
std::string ReadConfig(const std::string& path, std::vector<ConfigEntry>* entries) {
  const absl::StatusOr<std::string> text = cli::ReadTextFile(path);
  return text.ok() ? ParseConfig(*text, entries) : std::string(text.status().message());
}

// The error for an entry that names no flag. It quotes nothing that could be a secret.
std::string UnknownSetting(const ConfigEntry& entry) {
  const bool is_name = !entry.values.empty() && entry.values[0] != "=" /* Base64 padding */ &&
                       std::all_of(entry.name.begin(), entry.name.end(), [](char c) {
                         return absl::ascii_isalpha(c) || c == '-' || c == '_';
                       });
  return is_name ? absl::StrCat("unknown flag '", entry.name, "'")
                 : "expected NAME = VALUE, where NAME is a flag without its leading dashes";
}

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
        if (below != nullptr) {
          verb_ = below;
        } else if (argument == "help") {
          wants_help_ = true;
        } else if (argument == "version" && verb_->parent == nullptr) {
          wants_version_ = true;
        } else {
          return absl::StrCat("unknown subcommand '", argument, "'");
        }
      } else {
        wrong = Positional(argument);
      }
      if (!wrong.empty()) {
        return wrong;
      }
    }
    return "";
  }

  // Below a verb with positional arguments, a subcommand's name alone is such an argument.
  std::string ReturnToParent() {
    if (verb_->parent == nullptr || verb_->parent->positionals.empty() || wants_help_) return "";
    const auto is_given = [this](const Flag& flag) { return given_.contains(&flag); };
    if (absl::c_any_of(verb_->positionals, is_given) || absl::c_any_of(verb_->flags, is_given))
      return "";
    return Positional(std::exchange(verb_, verb_->parent)->name);
  }

  // A line for each flag or subcommand that can follow the arguments.
  std::string Candidates(const std::string& partial) const {
    std::set<std::string> names;
    for (const Verb* verb = verb_; verb != nullptr && absl::StartsWith(partial, "-");
         verb = verb->parent) {
      for (const Flag& flag : verb->flags) names.insert(flag.name);
    }
    for (const auto& below : verb_->verbs) {
      if (TakesSubcommand(below->name)) names.insert(below->name);
    }
    std::erase_if(names, [&](const std::string& name) { return !absl::StartsWith(name, partial); });
    return names.empty() ? "" : absl::StrJoin(names, "\n") + "\n";
  }

  // Null if no more are expected.
  Flag* NextPositional() const {
    for (Flag& positional : verb_->positionals) {
      if (positional.repeated || !given_.contains(&positional)) return &positional;
    }
    return nullptr;
  }

  std::string ConfigFile() {
    if (config_.empty()) {
      return "";
    }
    std::vector<ConfigEntry> entries;
    std::string wrong = ReadConfig(config_, &entries);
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

  // Of the verb or one above it; null if there is none.
  template <typename Is>
  Flag* FindFlag(const Is& is) const {
    for (Verb* verb = verb_; verb != nullptr; verb = verb->parent) {
      if (const auto flag = absl::c_find_if(verb->flags, is); flag != verb->flags.end())
        return &*flag;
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
    if (Flag* const positional = NextPositional()) {
      const std::string wrong = Take(*positional, argument);
      return wrong.empty() ? "" : absl::StrCat(positional->name, ": ", wrong);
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
      return UnknownSetting(entry);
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
  std::map<const cli::Verb*, std::unique_ptr<FlagSet>> sets;
};

CommandLine::CommandLine(const std::string& program, const std::string& description,
                         const std::string& environment_prefix)
    : state_(std::make_unique<State>()) {
  state_->prefix = environment_prefix;
  state_->root.name = program;
  state_->root.help = description;
  state_->sets[&state_->root].reset(new FlagSet(&state_->root, environment_prefix));
  global().Add(kVersion, "", "Print the version and exit.").environment.clear();
  global()
      .Add(kConfig, "FILE", "Read flags from this file (name = value lines).")
      .environment.clear();
}

CommandLine::~CommandLine() = default;

FlagSet& CommandLine::global() { return *state_->sets.at(&state_->root); }

FlagSet& CommandLine::Verb(const std::string& name, const std::string& help) {
  cli::Verb* verb = &state_->root;
  for (const std::string& word : std::vector<std::string>(absl::StrSplit(name, ' '))) {
    cli::Verb* below = verb->Find(word);
    if (below == nullptr) {
      below = verb->verbs.emplace_back(std::make_unique<cli::Verb>()).get();
      below->name = word;
      below->parent = verb;
      state_->sets[below].reset(new FlagSet(below, state_->prefix));
    }
    verb = below;
  }
  verb->help = help;
  return *state_->sets.at(verb);
}

void CommandLine::Section(const std::string& heading, std::vector<std::string> verbs) {
  state_->root.sections.emplace_back(heading, std::move(verbs));
}

CommandLine::Outcome CommandLine::Parse(const std::vector<std::string>& arguments) {
  Parser parser(&state_->root);
  Outcome outcome;
  if (arguments.size() > 1 && arguments.front() == "--complete") {
    if (!parser.Arguments({arguments.begin() + 1, arguments.end() - 1}).empty()) return outcome;
    outcome.text = parser.Candidates(arguments.back());
    const Flag* const next = parser.NextPositional();
    if (next == nullptr || absl::StartsWith(arguments.back(), "-") || parser.wants_help())
      return outcome;
    for (const Flag* flag : parser.given()) outcome.on_command_line.insert(flag->name);
    if (parser.ConfigFile().empty() && parser.Environment().empty()) outcome.completed = next->name;
    for (const Flag* flag : parser.given()) outcome.given.insert(flag->name);
    outcome.verb = parser.verb().name;
    return outcome;
  }
  std::string wrong = parser.Arguments(arguments);
  if (wrong.empty()) wrong = parser.ReturnToParent();
  if (wrong.empty() && parser.wants_help()) {
    outcome.text = HelpText(parser.verb());
    return outcome;
  }
  if (wrong.empty() && parser.wants_version()) {
    outcome.text = VersionText() + "\n";
    return outcome;
  }
  for (const Flag* flag : parser.given()) outcome.on_command_line.insert(flag->name);
  if (wrong.empty()) wrong = parser.ConfigFile();
  if (wrong.empty()) wrong = parser.Environment();
  if (wrong.empty()) wrong = parser.CheckComplete();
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
