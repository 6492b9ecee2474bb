// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "admin/console/console.h"
#include "programs/ballastd/options.h"
#include "programs/ballastd/start/start_settings.h"
#include "programs/ballastd/store.h"

// What ballastd prints when it begins to serve.

namespace ballast::standalone {

using OptionalConsole = absl::StatusOr<std::unique_ptr<s3::console::Console>>;

std::string ConsoleLine(const OptionalConsole& console);

// The part of the greeting that waits for nothing.
std::string GreetingHead(const Store& store, const Options& options, int port,
                         const std::string& other_addresses, const ProvisionedKey& key);

// Scripts wait for the last line, the only one that contains "ballast status".
std::string GreetingTail(const Store& store, const Options& options, int port,
                         const ProvisionedKey& key);

}  // namespace ballast::standalone
