// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "gateway/admin/methods/identity_plan.h"
#include "gateway/admin/standby/entries.h"
#include "gateway/s3/model/bucket.h"

// Keeps what a source's buckets give to a user or group from the copy's own ones of that name. Pure.

namespace ballast::admin::standby {

struct Namesakes {
  std::set<std::string> users;    // their name means somebody else at the source
  std::set<std::string> members;  // users that the source lacks, in a group whose name it has
};

// Two users of one name are the same if they share a key, or if they are equal and the copy's has no key.
Namesakes FindNamesakes(const StoredIdentities& stored, const Entries& entries,
                        const std::string& source);

// `bucket` has the source's settings, and an owner who is none of them.
void ExcludeNamesakes(const Namesakes& namesakes, s3::Bucket& bucket);

}  // namespace ballast::admin::standby
