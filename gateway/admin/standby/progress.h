// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/public/client.h"
#include "gateway/admin/contract.h"
#include "protos/admin_replication.pb.h"

// What a source records about the settings that it has sent (docs/internals/formats/standby_records.md).

namespace ballast::admin::standby {

// Has one Lease for each destination, whose content is a Transfer.
inline constexpr char kTransferDirectory[] = "s3/standby/sent";

struct Transfer {
  uint64_t rule = 0;          // StoreRule::id; the rest is about this rule
  std::string digest = "";    // of the settings that last arrived
  uint64_t read_unix_ms = 0;  // they include every change before this time, by the masters' clock
  bool unsupported = false;   // the destination is not a Ballast
  std::string error = "";     // of the last attempt
  std::vector<std::string> warnings = {};
};

nlohmann::json EncodeTransfer(const Transfer& transfer);
// A new one if the record is damaged or of another rule.
Transfer DecodeTransfer(const nlohmann::json& record, uint64_t rule);

// Changes whenever an identity, a bucket's record or a destination does. It lists them, and reads none.
absl::StatusOr<std::string> DigestSettings(client::Client& client,
                                           client::Cancellation* cancel = nullptr);

// Whether a transfer that began at `digest` and read the records at these paths sent today's settings. The digest
// alone does not show a record that was created, read and removed since. False if that cannot be checked.
bool SentCurrentSettings(client::Client& client, const std::string& digest,
                         std::set<std::string> read, client::Cancellation* cancel = nullptr);

// Sets `status.settings`, for all destinations or only the named one. With `unix_ms`, changes after that time need not have
// arrived. Returns whether nothing remains to be sent.
absl::StatusOr<bool> AddProgress(client::Client& client, const std::string& destination,
                                 uint64_t unix_ms, api::ReplicationStatus& status,
                                 client::Cancellation* cancel = nullptr);

}  // namespace ballast::admin::standby
