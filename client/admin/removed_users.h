// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/client.h"

namespace ballast::client {

struct RemovedUser {
  uint32_t incarnation = 0;
  uint64_t removed_unix_ms = 0;  // 0: at another store
};

// The last removed user of each name, so that the next one gets another User::incarnation.
// Thread-safe. Failure: Client's.
class RemovedUsers {
 public:
  explicit RemovedUsers(Client& client) : client_(client) {}

  // Neither field of a record ever decreases.
  absl::Status Add(const std::string& name, const RemovedUser& user);
  // DATA_LOSS if the name's record is damaged.
  absl::StatusOr<uint32_t> NextIncarnation(const std::string& name);
  // Without damaged records.
  absl::StatusOr<std::map<std::string, RemovedUser>> List();

 private:
  Client& client_;
};

}  // namespace ballast::client
