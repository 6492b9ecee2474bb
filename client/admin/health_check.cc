// SPDX-License-Identifier: Apache-2.0
#include "client/admin/health_check.h"

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/rpc/peers/health_check.h"
#include "common/rpc/server/grpc_server.h"

namespace ballast::client {

absl::Status CheckHealth(const std::string& address, absl::Duration timeout) {
  ASSIGN_OR_RETURN(const bool serves, AskHealth(address, "", timeout));
  return serves ? absl::OkStatus()
                : absl::UnavailableError(absl::StrCat(address, " is not serving"));
}

bool LacksRoom(const std::string& address, absl::Duration timeout) {
  // Who has nothing to say of it, such as a chunk server, answers NOT_FOUND.
  return !AskHealth(address, kRoomHealth, timeout).value_or(true);
}

}  // namespace ballast::client
