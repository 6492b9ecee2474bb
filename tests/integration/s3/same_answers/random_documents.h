// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "common/base/rng.h"
#include "tests/integration/s3/store_harness.h"

// Random policies, ACLs and settings about a fixed set of names. None of them denies anything to the
// store's own account, which has to copy and delete everything.

namespace ballast::harness {

using Names = std::vector<std::string>;

inline const Names kUsers = {"alice", "bob", "carol", "dave"};
inline const Names kBuckets = {"published", "team", "mixed", "locked"};
inline const Names kKeys = {"a/1", "a/2", "b/3", "b/4", "five"};

std::string Pick(Rng& rng, const Names& names);
std::string RandomText(Rng& rng, size_t bytes);
// Small, anything, or `bytes_max` itself.
size_t RandomSize(Rng& rng, size_t bytes_max);

// Of that bucket, or without one of an identity. Its size is up to the limit.
std::string RandomPolicy(Rng& rng, const std::string& bucket = "");
Headers RandomAcl(Rng& rng);
// Of about that size.
std::string RandomCors(Rng& rng, size_t bytes);
// The S3 documents of a bucket by subresource, without those that decide access.
Headers RandomSettings(Rng& rng);

std::string Element(const std::string& name, const std::string& content);

}  // namespace ballast::harness
