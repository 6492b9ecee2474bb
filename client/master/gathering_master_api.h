// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "client/master/master_api.h"

namespace ballast::client {

// Small calls of many threads that come at the same time, sent together: while a few calls are on their
// way to a master, further ones that a Batch can carry wait for one of these to end, and then all go as one
// Batch. Nothing waits for others to come: a thread alone calls as without this.
//
// Guarantees: every call has the outcome that it would have had alone; a call that is refused because of
// others in its batch goes once more, alone. Concurrency and failure: as MasterApi. The thread of the call
// that was waiting for longest sends the batch, and learns of its own cancellation only when it is back.
std::unique_ptr<MasterApi> MakeGatheringMasterApi(std::unique_ptr<MasterApi> one_by_one);

}  // namespace ballast::client
