// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "programs/ballast/verbs.h"

// The subcommands of `ballast bucket` that use operations of S3, below the heading of AddBucketVerbs.

namespace ballast::bucket_cli {

class BucketClient;

// show, remove, get, set and unset.
void AddDocumentVerbs(client::Verbs& verbs);
// versioning, lock, retention, encryption, expiry, public, tags and owner.
void AddSettingVerbs(client::Verbs& verbs);

// Adds `bucket NAME BUCKET`, and validates the bucket's name before `check`, which may be null.
FlagSet& AddVerb(client::Verbs& verbs, const std::string& name, const std::string& help,
                 const std::function<absl::Status(BucketClient&)>& run,
                 const client::Verbs::Check& check = nullptr);

}  // namespace ballast::bucket_cli
