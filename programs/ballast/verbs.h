// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <concepts>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/cli/command_line.h"
#include "programs/ballast/cli_options.h"

namespace ballast::client {

using Given = std::set<std::string>;

// What `ballast` can do. All about a verb stands in one place, its ..._verbs.cc: help, flags and an
// example, what is checked of them, the code that runs, and what it prints as text and as JSON.
//
//   verbs.Add("pool delete", "Remove a pool", RunPoolDelete)
//       .Positional("POOL", &verbs.options.pool, "Its name")
//       .Footer("Example: ballast pool delete caches");
class Verbs {
 public:
  // Of flags that can be read and are wrong all the same. `given`: as CommandLine::Outcome's.
  using Check = std::function<absl::Status(const Given& given)>;
  struct Code {
    VerbCode run;
    Check check;
  };

  Verbs(CommandLine& line, CliOptions& cli_options) : options(cli_options), line_(line) {}

  // Flags go to `options`, or to variables that `run` keeps alive. Without `run`: only the heading
  // of verbs of two words.
  FlagSet& Add(const std::string& name, const std::string& help, VerbCode run = nullptr,
               Check check = nullptr) {
    code_[name] = {std::move(run), std::move(check)};
    return line_.Verb(name, help);
  }
  // The same with `run(command, *flags)`, and `check(*flags)` or `check(*flags, given)`.
  template <typename Flags, typename Run, typename CheckOfFlags = Check>
  FlagSet& Add(const std::string& name, const std::string& help,
               const std::shared_ptr<Flags>& flags, Run run, CheckOfFlags check = {}) {
    const auto bound = [flags, run](Command& command) { return run(command, *flags); };
    if constexpr (std::convertible_to<CheckOfFlags, Check>) {
      return Add(name, help, bound, std::move(check));
    } else if constexpr (std::invocable<CheckOfFlags, Flags&>) {
      return Add(name, help, bound, [flags, check](const Given&) { return check(*flags); });
    } else {
      return Add(name, help, bound,
                 [flags, check](const Given& given) { return check(*flags, given); });
    }
  }
  // A verb without arguments, whose name is its example.
  void AddPlain(const std::string& name, const std::string& help, VerbCode run) {
    Add(name, help, std::move(run)).Footer("Example: ballast " + name);
  }
  const Code& Find(const std::string& name) const { return code_.at(name); }
  void Section(const std::string& heading, std::vector<std::string> names) {
    line_.Section(heading, std::move(names));
  }

  CliOptions& options;

 private:
  CommandLine& line_;
  std::map<std::string, Code> code_;
};

// Each adds the subcommands of its file.
void AddObjectVerbs(Verbs& verbs);
void AddServerVerbs(Verbs& verbs);
void AddGroupVerbs(Verbs& verbs);
void AddProtectionVerbs(Verbs& verbs);
void AddClusterVerbs(Verbs& verbs);
// Adds the table of classes to a text report, if the store defines any.
absl::Status PrintDefinedClasses(Command& command);
void AddBucketClassVerb(Verbs& verbs);
// `key create`, or `ldap create-key` with the same flags.
void AddCreateKeyVerb(Verbs& verbs, bool for_ldap);
// disk list, drain, undrain and remove, below the heading that AddNodeVerbs adds.
void AddDiskStateVerbs(Verbs& verbs);

// --- for checks --------------------------------------------------------------------------------

// A flag that means something by being absent, as text. An empty text is no absent flag: it is
// refused, so that a script whose variable is empty does not do something else than it was to do.
using FlagText = std::optional<std::string>;

absl::Status Misuse(absl::string_view text);
absl::Status CheckAddress(absl::string_view what, const std::string& address);
absl::StatusOr<uint64_t> ParseCount(absl::string_view flag, const std::string& text);
absl::StatusOr<uint64_t> ParseSize(absl::string_view flag, const std::string& text);

}  // namespace ballast::client
