// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/objects/version_list.h"

#include <algorithm>
#include <string>

#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/objects/key.h"
#include "programs/ballast/objects/object_path.h"
#include "programs/ballast/output/json_output.h"
#include "programs/ballast/output/text_output.h"

namespace ballast::client {

absl::Status ListVersions(Command& command) {
  const CliOptions& options = command.options;
  ListOptions list{options.prefix, options.start_after, options.delimiter};
  std::optional<uint64_t> after;
  uint64_t left = options.limit == 0 ? UINT64_MAX : options.limit;
  for (bool more = true; more && left > 0;) {
    list.limit = std::min<uint64_t>(left, kListPageMax);
    ASSIGN_OR_RETURN(const ListResult page,
                     Versions(*command.client, &command.cancel).List(list, after));
    std::string text;
    for (const v1::ObjectInfo& entry : page.objects) {
      list.start_after = entry.key();
      after = entry.generation();
      if (IsReservedKey(entry.key()) && !IsReservedKey(options.prefix)) continue;
      --left;
      const v1::ObjectInfo shown = command.objects->Shown(entry);
      text += options.json ? ObjectJson(shown) + "\n" : VersionLine(shown);
    }
    RETURN_IF_ERROR(Print(text));
    more = page.more;
  }
  return absl::OkStatus();
}

}  // namespace ballast::client
