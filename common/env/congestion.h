// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/time/time.h"

// Whether this process makes its clients wait, so that background work should yield. Thread-safe.

namespace ballast {

// A client's request has been queued for this long, because the process or a server is busy.
void NoteQueueDelay(absl::Duration delay);

// A delay of at least 100 ms was noted within the last second.
bool IsProcessCongested();

}  // namespace ballast
