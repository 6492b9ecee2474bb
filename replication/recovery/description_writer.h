// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/documents/replication_rules.h"
#include "client/public/client.h"
#include "replication/recovery/format.h"

namespace ballast::recovery {

struct Described {
  uint64_t complete_unix_ms = 0;  // a restore would have every earlier change; 0: not yet
  bool has_more_work = false;
  std::string digest = "";  // of the described records, as by DigestRecords
};

// Checks the recovery files at the rule's destination, continues the inventories for some seconds,
// writes a description, and deletes what is no longer needed. `unix_ms` is the masters' present time.
//
// Requires: one caller at a time for a destination, which `go_on` confirms before each write.
// Failure: NOT_SUPPORTED_YET without a sealing key. The last description stays usable.
absl::StatusOr<Described> WriteDescription(client::Client& client, const s3::StoreRule& rule,
                                           uint64_t unix_ms, client::Cancellation& cancel,
                                           absl::FunctionRef<absl::Status()> go_on);

// The system records in a description: those of every kind with RecordKind::restored.

// The time tells records apart that got the same generation before and after a restore.
void AddToRecordDigest(const v1::ObjectInfo& object, std::string& digest);

// Changes whenever one of them does, also when it is sealed with another key. It reads none.
absl::StatusOr<std::string> DigestRecords(client::Client& client, client::Cancellation& cancel);

// The record's text for a store with this sealing key.
std::string ResealedText(const Description::Record& record, const std::string& sealing_key);

// Records are read one by one, so a reader can see a new Allow without the Deny that was written before it. This repeats `read`
// until no two records that one request depends on have changed meanwhile.
//
// So that no user can hold it up, it soon settles for returning the object keys of the users and access keys that keep
// changing. The caller must give those no rights. UNAVAILABLE if policies, groups or mappings keep changing.
absl::StatusOr<std::set<std::string>> ReadRightsConsistently(
    client::Client& client, absl::FunctionRef<absl::Status()> read);

}  // namespace ballast::recovery
