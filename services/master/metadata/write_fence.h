// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "protos/master_log.pb.h"

namespace ballast::master {

// WRITES_PAUSED or STORE_MOVED if the fence refuses the command. Part of what the log means
// (docs/internals/protocols/write_fence.md).
absl::Status CheckPassesFence(const v1::master_log::WriteFence& fence,
                              const v1::master_log::Command& command,
                              absl::FunctionRef<bool(absl::string_view bucket)> has_rules);

}  // namespace ballast::master
