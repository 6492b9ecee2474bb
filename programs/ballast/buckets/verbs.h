// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "programs/ballast/verbs.h"

// The subcommands of `ballast bucket` that use operations of S3, below the heading of AddBucketVerbs.

namespace ballast::bucket_cli {

void AddSettingVerbs(client::Verbs& verbs);

}  // namespace ballast::bucket_cli
