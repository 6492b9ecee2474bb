// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "services/master/metadata/shard_rebase.h"

namespace ballast::backup {

using master::RebaseShard;
using master::ShardHistory;

}  // namespace ballast::backup
