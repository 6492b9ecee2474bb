// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "programs/ballast/cli_options.h"
#include "programs/ballast/command.h"

namespace ballast::client {

// As ResolveS3Urls, and makes ls, get and stat read s3://VIEW/KEY from the view's source (Command::view). Other
// subcommands refuse a view. Without s3://, VIEW/KEY is an ordinary key.
absl::Status ResolveS3UrlsAndViews(Command& command, CliOptions& options);

}  // namespace ballast::client
