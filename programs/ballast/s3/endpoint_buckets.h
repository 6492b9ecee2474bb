// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "importer/apply/store.h"
#include "programs/ballast/command.h"

namespace ballast::apply {

// Sends signed S3 requests. Requires: `command` has an endpoint, and outlives the result.
// With `keeps_scope`, a policy that replaces another keeps its scope, with a note if that is anonymous requests.
std::unique_ptr<BucketApi> MakeEndpointBuckets(const client::Command& command,
                                               bool keeps_scope = false);

}  // namespace ballast::apply
