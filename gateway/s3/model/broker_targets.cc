// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/broker_targets.h"

#include "common/base/printable.h"
#include "gateway/s3/model/event_targets.h"
#include "gateway/s3/model/minio_event_rules.h"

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

std::vector<std::string> RemoveRulesWithoutBroker(std::string& xml, const config::Stored& stored) {
  const config::Settings entries = BrokerEntriesOf(stored);
  std::vector<std::string> removed = RemoveBrokerRules(
      xml, [&entries](const std::string& entry) { return !entries.contains(entry); });
  for (std::string& rule : removed)
    rule = PrintableText(rule) + " (its broker is disabled or not configured)";
  return removed;
}

}  // namespace ballast::s3
