// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "common/base/rng.h"
#include "tests/integration/s3/same_answers/random_store.h"

// What an administrator does to take access away, at random. Each returns what it has done, and leaves out
// what the store refuses.

namespace ballast::harness {

// Removes or disables about `percent` of the callers' keys and users, or changes their secrets.
std::string RevokeCredentials(TestStore& store, const Callers& callers, int percent, Rng& rng);

// Replaces policies, memberships, ACLs and owners. That can also remove a Deny.
std::string RevokeRights(TestStore& store, const Names& buckets, Rng& rng);

}  // namespace ballast::harness
