// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "gateway/transfer/remote_store.h"
#include "tools/ballast/cli_options.h"

namespace ballast::client {

// The value of an environment variable; empty if it has none.
using Variables = std::function<std::string(const char* name)>;

// The settings of one profile in a file of the AWS tools; none if the file has no such section.
std::optional<std::map<std::string, std::string>> ParseProfile(absl::string_view text,
                                                               const std::string& profile);

// Requires: `url` passes CheckStoreUrl.
bool IsLoopbackUrl(absl::string_view url);

// The endpoint and the key that the flags, the variables AWS_* and the profiles name, in that order.
// A profile that --profile names precedes the variables. INVALID_ARGUMENT says what is missing.
absl::StatusOr<s3::importer::StoreOptions> FindEndpoint(const CliOptions& options,
                                                        const Variables& variables);

}  // namespace ballast::client
