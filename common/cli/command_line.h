// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"

// Flags, verbs, a config file and environment variables, the same way in every binary. A value
// comes from the command line, else from the config file, else from the environment (an empty
// variable counts as none), else it keeps what the variable held before.
//
// One argument is one value, byte for byte: nothing in it is split, unquoted or expanded, but
// for the commas of Addresses. The argument after a flag is its value, whatever it looks like;
// --flag=VALUE is the same. After "--" no argument is a flag. Numbers are taken exactly as written
// or refused.

namespace ballast {

namespace cli {
struct Flag;
struct Verb;
}  // namespace cli

// The flags and positional arguments of the program or of one verb. Pointers must outlive Parse.
// `name` is "--listen" or "-l,--listen"; `help` is one sentence with the unit; defaults are shown
// from the variable's value. The environment variable of --some-flag is PREFIX_SOME_FLAG.
class FlagSet {
 public:
  FlagSet& String(const std::string& name, std::string* value, const std::string& help);
  // Absent unless it is given: tells an empty text from none.
  FlagSet& String(const std::string& name, std::optional<std::string>* value,
                  const std::string& help);
  // Like String, but the value never appears in --help or in an error message.
  FlagSet& Secret(const std::string& name, std::string* value, const std::string& help);
  // HOST:PORT, checked as IsBareIpv6 says; everything else about it is the caller's.
  FlagSet& Address(const std::string& name, std::string* value, const std::string& help);
  // Several, each HOST:PORT or NODE=HOST:PORT, with commas between or the flag repeated.
  FlagSet& Addresses(const std::string& name, std::vector<std::string>* values,
                     const std::string& help);
  FlagSet& Texts(const std::string& name, std::vector<std::string>* values,
                 const std::string& help);  // repeated; commas are part of the text
  // Repeated. Several such flags can keep their common order.
  FlagSet& Each(const std::string& name, std::function<void(const std::string&)> take,
                const std::string& help);
  FlagSet& Uint(const std::string& name, uint32_t* value, const std::string& help);
  FlagSet& Uint(const std::string& name, uint64_t* value, const std::string& help);
  FlagSet& Bool(const std::string& name, bool* value, const std::string& help);
  // "64MiB", "1.5GiB", "10GB", "4096": bytes.
  FlagSet& Bytes(const std::string& name, uint64_t* value, const std::string& help);
  // "5s", "200ms", "1h30m": a duration with a unit, not negative.
  FlagSet& Duration(const std::string& name, absl::Duration* value, const std::string& help);

  FlagSet& Positional(const std::string& name, std::string* value, const std::string& help,
                      bool required = true);
  FlagSet& Positionals(const std::string& name, std::vector<std::string>* values,
                       const std::string& help, bool required = true);

  // The last flag named is read from this environment variable, whatever the prefix; "": from none.
  FlagSet& Environment(const std::string& variable);
  // The flags named after this are read from no environment variable.
  FlagSet& NoEnvironment();
  // A second name for the last flag ("--address"). For a positional argument of the program, its
  // name in the config file ("disks").
  FlagSet& Alias(const std::string& name);
  // The last flag named becomes mandatory.
  FlagSet& Required();
  // Text below the flags in --help: examples, notes.
  FlagSet& Footer(const std::string& text);

 private:
  friend class CommandLine;
  FlagSet(cli::Verb* verb, std::string environment_prefix);
  cli::Flag& Add(const std::string& name, const std::string& type, const std::string& help);
  cli::Flag& AddPositional(const std::string& name, const std::string& help, bool required);

  cli::Verb* const verb_;
  const std::string prefix_;
  cli::Flag* last_ = nullptr;
  bool reads_environment_ = true;
};

class CommandLine {
 public:
  // `environment_prefix`: "BALLAST_MASTER" makes BALLAST_MASTER_LISTEN of --listen.
  // Adds --help, --version and --config FILE (TOML-like, sections named after verbs). A program with
  // verbs also takes the words `help` and `version`.
  // `--complete WORDS... PARTIAL` prints the flags or verbs that start with PARTIAL, for a shell.
  CommandLine(const std::string& program, const std::string& description,
              const std::string& environment_prefix);
  ~CommandLine();

  // Flags that may stand before or after any verb.
  FlagSet& global();
  // A verb, "run", or of two words, "group join". With verbs declared, exactly one is required.
  FlagSet& Verb(const std::string& name, const std::string& help);

  // Lists these verbs in --help under "Subcommands for HEADING".
  void Section(const std::string& heading, std::vector<std::string> verbs);

  struct Outcome {
    bool proceed = false;  // false: print `text` (to stderr if exit_code is not 0) and exit
    int exit_code = 0;
    std::string text;
    std::string verb;  // the one given, words separated by one space
    std::set<std::string>
        given;  // names of flags and arguments that got a value: "--listen", "KEY"
    std::set<std::string> on_command_line;  // those that got it there
    // After --complete: the positional argument that is being typed, if any. Flags have their values.
    std::string completed;
  };
  // `arguments` without the program's name. Misuse: exit_code 2 and a text of one line.
  Outcome Parse(const std::vector<std::string>& arguments);

  // Parse(argv), doing what the outcome says. Returns the verb. Also resets what the process
  // has inherited (descriptors.h).
  std::string ParseOrExit(int argc, char** argv);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// Decimal digits and nothing else; false also beyond 64 bits.
bool ParseNumber(absl::string_view text, uint64_t* value);

// "64MiB" and so on; false if malformed, beyond 64 bits or no whole number of bytes.
bool ParseBytes(absl::string_view text, uint64_t* bytes);

// True for "::1:7400", which must be "[::1]:7400": where an address ends and a port begins cannot
// be told otherwise.
bool IsBareIpv6(absl::string_view address);

// "1m30s" or "7d", in whole `unit`s; false if malformed, negative, infinite or in between.
bool ParseTimeSpan(absl::string_view text, absl::Duration unit, absl::Duration* span);

// What --version prints: "ballast", and the version in the top CMakeLists.txt.
std::string VersionText();

}  // namespace ballast
