// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "common/base/rng.h"
#include "tests/integration/s3/store_harness.h"

// What operators do to a RandomStore, through the code that `ballast` runs. Failures throw.

namespace ballast::harness {

// Makes `copy` a standby, with its root key or with the key that the manual recommends.
void StartReplication(TestStore& source, TestStore& copy, Rng& rng);
void AwaitReplication(TestStore& source);

// Runs SwitchToCopy or ReturnFromCopy at the original source.
void RunSwitch(const std::string& method, TestStore& source, TestStore& copy);
// Takes rights away and deletes objects.
void RevokeAccess(TestStore& store, Rng& rng);

// Fills an empty store from what `copy` serves by S3. Of the source it takes only the sealing key.
void RestoreFromCopy(TestStore& source, TestStore& copy, TestStore& empty);

// Returns the report. `is_last`: with the options that the manual gives for the last run.
std::string Import(TestStore& source, TestStore& destination, bool is_last = false);
// The same for other buckets, without the users. The report may have failures.
std::string ImportObjects(TestStore& source, TestStore& destination,
                          const std::vector<std::string>& buckets);

// Between the two, it replaces every record, widens all users' rights, and frees space.
void BackUpAndRestore(TestStore& store);

// As in a store that used SSE-S3 without a key file in version 1.1.
void UseSealingKeyAsMasterKey(TestStore& store);

// The key of SSE-S3, the certificate authority and the sealing key. That secures the whole process, so
// no other store may be running.
void RotateKeys(TestStore& store);

// Deletes every current object, with its bucket or without, and restores them.
void DeleteAndUndelete(TestStore& store, bool with_buckets);

}  // namespace ballast::harness
