// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/repair/copy_task.h"

#include <tuple>

#include "services/master/fleet/placement.h"

namespace ballast::master {

absl::string_view CopyPurposeName(CopyPurpose purpose) {
  switch (purpose) {
    case CopyPurpose::kRequested:
      return "requested";
    case CopyPurpose::kRepair:
      return "repair";
    case CopyPurpose::kRebalance:
      return "rebalance";
    case CopyPurpose::kDrain:
      return "drain";
    case CopyPurpose::kSpread:
      return "spread over zones";
    case CopyPurpose::kRelocate:
      return "storage class";
  }
  return "";
}

SourceList RankSources(const ChunkStatus& chunk, ServerIndex target, const CopyLoads& loads,
                       const CopySlots& slots) {
  using Choice = std::tuple<bool, bool, bool, uint32_t, uint64_t, ServerIndex>;
  absl::InlinedVector<Choice, ChunkRecord::kSlots> choices;
  const auto consider = [&](const ReplicaStatus& replica) {
    if (replica.counts && replica.server != target) {
      const CopyLoad& load = loads.Of(replica.server);
      choices.emplace_back(!replica.alive, !slots.MaySend(load), !replica.verified, load.outgoing,
                           ReadPreference(chunk.handle, replica.server), replica.server);
    }
  };
  for (const ReplicaStatus& replica : chunk.replicas) consider(replica);
  // The target may report a rebuilt fragment before its result arrives.
  if (choices.empty() && chunk.stripe.has_value() && chunk.stripe->readable()) {
    for (const StripeStatus::Holder& holder : chunk.stripe->holders) consider(holder.replica);
  }
  std::sort(choices.begin(), choices.end());
  SourceList sources;
  for (const Choice& choice : choices) {
    sources.push_back(std::get<ServerIndex>(choice));
  }
  return sources;
}

}  // namespace ballast::master
