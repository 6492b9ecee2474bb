// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/broker_targets.h"

#include "gateway/s3/model/event_targets.h"

namespace ballast::s3 {

config::Settings BrokerEntriesOf(const config::Stored& stored) {
  const config::Settings all = stored.Effective();
  config::Settings entries;
  for (const auto& [entry, values] : all) {
    const std::string target = EventTargetOfEntry(entry);
    if (IsBrokerTarget(target) && config::IsInUse(all, entry))
      entries[EntryOfEventTarget(target)] = values;
  }
  return entries;
}

}  // namespace ballast::s3
