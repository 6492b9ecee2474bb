// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "admin/contract.h"
#include "catalog/records/records.h"
#include "client/public/client.h"
#include "common/base/steady_time.h"
#include "protos/admin_replication.pb.h"

namespace ballast::admin::standby {

// What a source records about the settings that it has sent (replication/FORMATS.md).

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
// The names of the members are the stored format.
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Transfer, rule, digest, read_unix_ms, unsupported, error,
                                   warnings)

// The outcome of the last attempt to send something under a rule. A new one if the record is damaged or of another rule.
template <typename Attempt>
Attempt LastAttempt(const nlohmann::json& record, uint64_t rule) {
  const Attempt none{.rule = rule};
  return client::HasShapeOf(record, none) && record["rule"] == rule ? record.get<Attempt>() : none;
}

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

// A JSON record that one caller at a time holds. Another takes it over after it has seen it unchanged for 15 seconds, so no
// clocks are compared. A holder that was paused learns of that at its next write. For one thread.
class Lease {
 public:
  Lease(client::Client& client, absl::string_view directory, std::string name);

  // Reads content(), without holding it. A missing or damaged record is an empty object.
  absl::Status Read(client::Cancellation* cancel = nullptr);
  // The same, and holds it. UNAVAILABLE while another does: call it again on this object.
  absl::Status Acquire();

  // These three write content(), and are UNAVAILABLE if the lease was lost.
  absl::Status Store() { return Write(/*held=*/true); }
  // Only if the last write is some seconds old.
  absl::Status Renew();
  absl::Status Release() { return Write(/*held=*/false); }

  // By the masters' clock.
  absl::StatusOr<uint64_t> WrittenUnixMs() const;

  nlohmann::json& content() { return content_; }

 private:
  absl::Status Write(bool held);

  client::Client& client_;
  const client::Records records_;
  const std::string key_;
  const std::string name_;
  nlohmann::json content_ = nlohmann::json::object();
  uint64_t generation_ = 0;
  SteadyTime seen_;  // when generation_ was first read
};

}  // namespace ballast::admin::standby
