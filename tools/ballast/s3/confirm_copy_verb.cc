// SPDX-License-Identifier: Apache-2.0
#include "absl/status/status.h"
#include "common/base/status_macros.h"
#include "protos/admin_clock.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/s3/verbs.h"
#include "tools/ballast/verbs.h"

namespace ballast::s3 {
namespace {

absl::Status RunConfirmCopy(client::Command& command) {
  ASSIGN_OR_RETURN(const auto response,
                   command.Call<api::ConfirmCopyResponse>(api::ConfirmCopyRequest()));
  return client::PrintEither(
      command, response,
      response.was_unconfirmed()
          ? "confirmed: this store now sends to its destinations and event targets\n"
          : "this store needs no confirmation\n");
}

}  // namespace

void AddConfirmCopyVerb(client::Verbs& verbs) {
  verbs
      .Add("confirm-copy", "Declare that this copied or restored store replaces its original",
           RunConfirmCopy)
      .Footer(
          "Until then it sends no objects, keys, settings or events. Do not confirm a test of a "
          "backup.\nExample: ballast confirm-copy");
}

}  // namespace ballast::s3
