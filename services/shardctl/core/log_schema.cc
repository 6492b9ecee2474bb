// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/core/log_schema.h"

#include "protos/internal/shardctl_log.pb.h"

namespace ballast::shardctl {

// Each command or field that level 13 lacks needs an entry, such as {"Command.new_command", 14}.
// See "Adding a command or field" in docs/design/requests.md.
const CommandSchema& LogSchema() {
  static const auto* const kSchema = new CommandSchema(*v1::shardctl_log::Command::descriptor(),
                                                       {{"Command.set_label", 14},
                                                        {"Command.UpdateSettings.remove_class", 14},
                                                        {"Command.UpdateSettings.set_class", 14}});
  return *kSchema;
}

}  // namespace ballast::shardctl
