// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "common/base/printable.h"
#include "gateway/admin/message_json.h"
#include "protos/admin_cluster.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/text_output.h"

namespace ballast::s3 {

// Reports that `subcommand` failed for one of its keys, and makes the command fail at its end.
inline absl::Status PrintKeyFailure(client::Command& command, const std::string& subcommand,
                                    const std::string& key, const api::Error& error) {
  command.failed = true;
  if (command.options.json)
    return client::Print(admin::JsonText({{"key", key}, {"error", error.text()}}) + "\n");
  client::Complain(
      client::ErrorText(subcommand + " " + PrintableKey(key), admin::FromError(error)));
  return absl::OkStatus();
}

}  // namespace ballast::s3
