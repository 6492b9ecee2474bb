// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "client/admin/records.h"
#include "client/public/client.h"
#include "common/base/steady_time.h"

namespace ballast::admin::standby {

// A JSON record that one caller at a time holds. Another takes it over after it has seen it unchanged for 15 seconds, so no
// clocks are compared. A holder that was paused learns of that at its next write. For one thread.
class Lease {
 public:
  Lease(client::Client& client, absl::string_view directory, std::string name)
      : records_(client, directory), name_(std::move(name)) {}

  // Reads content(), without holding it. A missing or damaged record is an empty object.
  absl::Status Read(client::Cancellation* cancel = nullptr);
  // The same, and holds it. UNAVAILABLE while another does: call it again on this object.
  absl::Status Acquire();

  // These three write content(), and are UNAVAILABLE if the lease was lost.
  absl::Status Store() { return Write(/*held=*/true); }
  // Only if the last write is some seconds old.
  absl::Status Renew();
  absl::Status Release() { return Write(/*held=*/false); }

  nlohmann::json& content() { return content_; }

 private:
  absl::Status Write(bool held);

  const client::Records records_;
  const std::string name_;
  nlohmann::json content_ = nlohmann::json::object();
  uint64_t generation_ = 0;
  SteadyTime seen_;  // when generation_ was first read
};

}  // namespace ballast::admin::standby
