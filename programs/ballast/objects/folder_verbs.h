// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "absl/status/status.h"
#include "programs/ballast/command.h"
#include "programs/ballast/verbs.h"

// The subcommands that walk a listing: ls, find, du and rm -r.

namespace ballast::client {

absl::Status RunLs(Command& command);
absl::Status RemoveFolders(Command& command);
void AddFolderVerbs(Verbs& verbs);

// Prints the buckets, folders and keys that start with `partial`, which may have s3://. Buckets
// end with options.delimiter.
absl::Status RunCompletion(Command& command, absl::string_view partial);

// The flags for sizes and ages.
struct SelectionTexts {
  FlagText larger;
  FlagText smaller;
  FlagText older_than;
  FlagText newer_than;
};
// Without `texts`, only --include and --exclude.
void AddSelectionFlags(FlagSet& flags, Selection& selection, SelectionTexts* texts);
absl::Status ReadSelection(const SelectionTexts& texts, Selection& selection);
// Whether one of these flags is among `given`.
bool IsSelective(const std::set<std::string>& given);

// --dry-run and --verbose.
FlagSet& AddReportFlags(FlagSet& flags, CliOptions& options);

}  // namespace ballast::client
