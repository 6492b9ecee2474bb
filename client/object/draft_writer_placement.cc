// SPDX-License-Identifier: Apache-2.0
// How a DraftWriter gets handles and servers for its chunks, and which servers it avoids.
#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/algorithm/container.h"
#include "client/object/draft_writer.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/server_place.h"

namespace ballast::client {

bool DraftWriter::Contains(const std::vector<std::string>& ids, const std::string& id) {
  return std::find(ids.begin(), ids.end(), id) != ids.end();
}

bool DraftWriter::NamesAny(const v1::ChunkPlacement& placement,
                           const std::vector<std::string>& ids) {
  const auto named = [&](const v1::ReplicaLocation& s) { return Contains(ids, s.server_id()); };
  return absl::c_any_of(placement.servers(), named) ||
         absl::c_any_of(placement.stripe().fragments(), [&](const v1::Stripe::Fragment& fragment) {
           return absl::c_any_of(fragment.replicas(), named);
         });
}

absl::StatusOr<v1::ChunkPlacement> DraftWriter::TakePlacement(uint64_t length_bytes,
                                                              const std::vector<std::string>& avoid,
                                                              const std::string& culprit) {
  uint32_t count = 1;
  {
    absl::MutexLock lock(&mu_);
    if (std::erase_if(placed_without_, [&](const auto& id) { return !Contains(avoid, id); }) > 0) {
      placements_.clear();
    }
    while (!placements_.empty()) {
      v1::ChunkPlacement placement = std::move(placements_.front());
      placements_.pop_front();
      if (!NamesAny(placement, avoid)) {
        return placement;
      }
      // Handles are cheap: one that was placed before a server failed is let go.
    }
    if (avoid.empty()) {
      count += static_cast<uint32_t>(std::min(ChunksLeftAtMost(), ChunksAhead() - 1));
    }
  }
  ASSIGN_OR_RETURN(auto fresh,
                   Allocate(count, count == 1 ? length_bytes : chunk_bytes_, avoid, culprit));
  if (fresh.empty()) {
    return absl::InternalError("the master allocated no chunk");
  }
  v1::ChunkPlacement first = std::move(fresh.front());
  absl::MutexLock lock(&mu_);
  placements_.insert(placements_.end(), std::make_move_iterator(fresh.begin() + 1),
                     std::make_move_iterator(fresh.end()));
  return first;
}

absl::StatusOr<std::vector<v1::ChunkPlacement>> DraftWriter::Allocate(
    uint32_t count, uint64_t length_bytes, const std::vector<std::string>& avoid,
    const std::string& culprit) {
  RETURN_IF_ERROR(Bind());
  v1::AllocateChunksRequest request;
  request.set_draft_id(draft_id_);
  request.set_chunk_count(count);
  request.set_chunk_bytes(static_cast<uint32_t>(length_bytes));
  request.set_with_stripes(count > 0);
  for (const std::string& id : avoid) {
    request.add_avoid_server_ids(id);
    if (id != culprit && id != MachineOfServer(culprit)) {
      request.add_remembered_server_ids(id);
    }
  }
  ASSIGN_OR_RETURN(const auto response,
                   metadata_.Mutate<v1::AllocateChunksResponse>(std::move(request), Control()));
  TouchDraft();
  return std::vector<v1::ChunkPlacement>(response.chunks().begin(), response.chunks().end());
}

std::string DraftWriter::Blame(const std::vector<v1::ReplicaLocation>& chain,
                               const absl::Status& status) {
  const auto detail = DetailOf(status);
  std::string culprit = detail.has_value() && !detail->server_id().empty()
                            ? detail->server_id()
                            : chain.front().server_id();
  const auto server = std::find_if(chain.begin(), chain.end(), [&](const v1::ReplicaLocation& s) {
    return s.server_id() == culprit;
  });
  const SteadyTime now = RealClock().SteadyNow();
  if (server != chain.end() && IsSilence(status)) {
    health_.FellSilent(*server, now);
    absl::MutexLock lock(&mu_);
    placements_.clear();  // they may name other servers of its machine
  } else if (server != chain.end()) {
    health_.Failed(*server, now);
  } else {
    health_.Failed(culprit, now);
  }
  return culprit;
}

}  // namespace ballast::client
