// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>

namespace ballast::master {

// True while this process starts on metadata that may be an old copy. A leader then withdraws the trust in
// earlier clock readings, and keeps lifecycle rules waiting.
// The time since the copy was not downtime: locks may have been extended and rules removed in it.
inline std::atomic<bool> starts_on_old_copy = false;

}  // namespace ballast::master
