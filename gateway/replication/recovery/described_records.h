// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "client/public/client.h"
#include "gateway/replication/recovery/format.h"

// The system records in a description: those of every kind with RecordKind::restored.

namespace ballast::recovery {

// Changes whenever one of them does, also when it is sealed with another key. It reads none.
absl::StatusOr<std::string> DigestRecords(client::Client& client, client::Cancellation& cancel);

// Returns the digest of the records that it has listed.
absl::StatusOr<std::string> DescribeRecords(client::Client& client, client::Cancellation& cancel,
                                            Description& description);

// The record's text for a store with this sealing key.
std::string ResealedText(const Description::Record& record, const std::string& sealing_key);

}  // namespace ballast::recovery
