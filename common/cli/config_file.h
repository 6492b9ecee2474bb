// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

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

namespace ballast::cli {

struct ConfigEntry {
  std::string section;  // "group join"; empty: the program's own flags
  std::string name;
  std::vector<std::string> values;  // empty: the name stands alone
  int line = 0;
};

// Returns what is wrong, with the line's number, or "".
std::string ParseConfig(absl::string_view text, std::vector<ConfigEntry>* entries);

// The same for the file at `path`.
std::string ReadConfig(const std::string& path, std::vector<ConfigEntry>* entries);

// The error for an entry that names no flag. It quotes nothing that could be a secret.
std::string UnknownSetting(const ConfigEntry& entry);

}  // namespace ballast::cli
