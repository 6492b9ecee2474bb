// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "catalog/documents/replication_rules.h"
#include "client/public/client.h"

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

}  // namespace ballast::recovery
