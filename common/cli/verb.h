// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

// What command_line.h's declarations become: a tree of verbs with their flags.

namespace ballast::cli {

// A flag or a positional argument.
struct Flag {
  std::string name;   // "--listen", "KEY"
  char letter = 0;    // l of "-l,--long"; 0: none
  std::string shown;  // "-l,--long"
  std::string help;
  std::string type;  // of its value; empty: a switch, which needs none
  std::string default_text;
  std::string environment;  // empty: none
  std::string alias;        // empty: none
  bool secret = false;
  bool required = false;
  bool repeated = false;
  // Takes a value, byte for byte as it was given; `first`: the first of a repeated flag's, which
  // replaces the default. Returns what is wrong with it, or "".
  std::function<std::string(const std::string& value, bool first)> take;

  bool is_switch() const { return type.empty(); }
};

// A verb, or the program itself.
struct Verb {
  std::string name;
  std::string help;
  std::string footer;
  Verb* parent = nullptr;
  std::deque<Flag> flags;        // a deque: they are pointed to
  std::deque<Flag> positionals;  // only the last one may be repeated
  std::vector<std::unique_ptr<Verb>> verbs;

  // Sections of --help: a heading and the names of `verbs`. The others follow the last section.
  std::vector<std::pair<std::string, std::vector<std::string>>> sections;

  Verb* Find(const std::string& wanted) const;
  // The flag or positional argument that a config file calls `setting`; null if there is none.
  Flag* FindSetting(const std::string& setting);
  // "ballast pool add".
  std::string Path() const;
};

// What --help prints.
std::string HelpText(const Verb& verb);

}  // namespace ballast::cli
