// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/log_schema.h"

#include "protos/master_log.pb.h"

namespace ballast::master {
namespace {

// One line for each command or field added after level 13, such as {"Command.new_command", 15}.
// See "Adding a command or field" in docs/internals/code_paths.md.
std::vector<GatedField> GatedFields() {
  return {
      {"BucketRules.encrypted", 14},
  };
}

}  // namespace

const CommandSchema& LogSchema() {
  static const auto* const kSchema =
      new CommandSchema(*v1::master_log::Entry::descriptor(), GatedFields(),
                        {{"Command.ReplayCommands.Applied.command", "Command"}},
                        /*open_enums=*/{"QueuedEvent.type"});
  return *kSchema;
}

}  // namespace ballast::master
