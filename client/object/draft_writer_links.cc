// SPDX-License-Identifier: Apache-2.0
// How a DraftWriter stores the chunks of another object without moving their bytes.
#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/object/draft_writer.h"
#include "client/object/object_reader.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/compressed_chunk.h"
#include "common/types/chunks/stripe.h"
#include "common/types/error.h"

namespace ballast::client {
namespace {

// As DraftWriter::Link::source. None for a chunk that lacks a fragment, or is a member of a bundle.
std::optional<v1::Stripe> LinkablePieces(const v1::ChunkInfo& chunk) {
  v1::Stripe pieces = chunk.stripe();
  if (!chunk.has_stripe()) {
    pieces.set_length_bytes(chunk.has_stored() ? chunk.stored().length_bytes()
                                               : chunk.length_bytes());
    pieces.set_crc32c(chunk.has_stored() ? chunk.stored().crc32c() : chunk.crc32c());
    v1::Stripe::Fragment& whole = *pieces.add_fragments();
    whole.set_handle(chunk.handle());
    whole.set_crc32c(pieces.crc32c());
    *whole.mutable_replicas() = chunk.replicas();
  }
  const bool is_coded = ErasureProfile::Of(pieces).coded();
  if (!chunk.assemblers().empty() ||
      (is_coded ? !ValidateStripe(pieces).ok() : pieces.fragments_size() != 1)) {
    return std::nullopt;
  }
  for (v1::Stripe::Fragment& fragment : *pieces.mutable_fragments()) {
    auto& replicas = *fragment.mutable_replicas();
    if (replicas.empty()) return std::nullopt;
    if (is_coded) replicas.DeleteSubrange(1, replicas.size() - 1);
  }
  return pieces;
}

// The link that each server of `chain` has to make. Empty unless the placement is that of the source.
std::vector<v1::LinkChunksRequest::Link> MatchPlacement(
    const v1::Stripe& source, const v1::ChunkPlacement& placement,
    const std::vector<v1::ReplicaLocation>& chain) {
  const bool is_coded = placement.has_stripe();
  if (is_coded ? ErasureProfile::Of(source) != ErasureProfile::Of(placement.stripe())
               : source.fragments_size() != 1) {
    return {};
  }
  std::vector<v1::LinkChunksRequest::Link> links;
  for (const v1::ReplicaLocation& server : chain) {
    const int index = is_coded ? static_cast<int>(links.size()) : 0;
    const v1::Stripe::Fragment& fragment = source.fragments(index);
    if (!std::ranges::contains(fragment.replicas(), server.server_id(),
                               &v1::ReplicaLocation::server_id)) {
      return {};
    }
    v1::LinkChunksRequest::Link& link = links.emplace_back();
    link.set_handle(is_coded ? placement.stripe().fragments(index).handle() : placement.handle());
    link.set_source_handle(fragment.handle());
    link.mutable_facts()->set_length_bytes(static_cast<uint32_t>(
        is_coded ? GeometryOf(source).FragmentBytes(index) : source.length_bytes()));
    link.mutable_facts()->set_crc32c(fragment.crc32c());
  }
  return links;
}

void CopyChecksums(const v1::Stripe& source, v1::Stripe& stripe) {
  stripe.set_length_bytes(source.length_bytes());
  stripe.set_crc32c(source.crc32c());
  for (int i = 0; i < stripe.fragments_size(); ++i) {
    stripe.mutable_fragments(i)->set_crc32c(source.fragments(i).crc32c());
  }
}

// One call for each server, with the chunk of the batch that each of its links belongs to.
struct LinkCalls {
  void Add(const v1::ReplicaLocation& server, v1::LinkChunksRequest::Link link, size_t chunk) {
    const auto [found, is_new] = by_server.try_emplace(server.server_id(), calls.size());
    if (is_new) {
      calls.push_back({server, {}});
      calls.back().request.set_server_id(server.server_id());
      chunks.emplace_back();
    }
    *calls[found->second].request.add_links() = std::move(link);
    chunks[found->second].push_back(chunk);
  }

  std::vector<LinkCall> calls;
  std::vector<std::vector<size_t>> chunks;
  std::map<std::string, size_t> by_server;
};

}  // namespace

absl::Status DraftWriter::PlanLinks() {
  links_.clear();
  ObjectSource* const object = source_.in_chunks();
  while (object != nullptr && links_.size() < kLinkBatchMax &&
         next_link_.offset_bytes < *source_.size_bytes()) {
    Job job = next_link_;
    RETURN_IF_ERROR(Locate(job));
    next_link_.offset_bytes += job.length_bytes;
    ++next_link_.position;
    ASSIGN_OR_RETURN(const v1::ChunkInfo chunk, object->ChunkAt(job.offset_bytes));
    std::optional<v1::Stripe> pieces = LinkablePieces(chunk);
    if (job.length_bytes != chunk.length_bytes() || !pieces.has_value()) continue;
    if (chunk.has_stored()) {
      job.content.emplace().set_length_bytes(chunk.length_bytes());
      job.content->set_crc32c(chunk.crc32c());
    }
    job.length_bytes = pieces->length_bytes();
    links_.push_back({std::move(job), *std::move(pieces)});
  }
  return absl::OkStatus();
}

google::protobuf::RepeatedPtrField<v1::PreferredServers> DraftWriter::PreferredServers() const {
  google::protobuf::RepeatedPtrField<v1::PreferredServers> all;
  for (const auto& [job, source] : links_) {
    v1::PreferredServers& preferred = *all.Add();
    if (ErasureProfile::Of(source).coded()) preferred.set_data_fragments(source.data_fragments());
    for (const v1::Stripe::Fragment& fragment : source.fragments()) {
      for (const v1::ReplicaLocation& server : fragment.replicas()) {
        if (static_cast<uint32_t>(preferred.server_indexes_size()) == kFragmentsMax) break;
        preferred.add_server_indexes(server.server_index());
      }
    }
  }
  return all;
}

// The longest as it is stored, since space is set aside for each. One that may be decompressed needs a stripe.
uint32_t DraftWriter::LinkedChunkBytes() const {
  uint64_t longest = 0;
  for (const auto& [job, source] : links_) {
    const uint64_t content_bytes = job.content.has_value() ? job.content->length_bytes() : 0;
    longest = std::max({longest, job.length_bytes, std::min(content_bytes, kCodedChunkBytesMin)});
  }
  return static_cast<uint32_t>(longest);
}

absl::Status DraftWriter::LinkChunks() {
  std::vector<v1::ChunkPlacement> placements;
  if (may_link_ && !links_.empty()) {
    absl::MutexLock lock(&mu_);
    placements.assign_range(std::exchange(placements_, {}));
  }
  while (!placements.empty()) {
    ASSIGN_OR_RETURN(const bool works, LinkBatch(std::exchange(placements, {})));
    if (works) RETURN_IF_ERROR(PlanLinks());
    if (!works || links_.empty()) break;
    // The workers deal with a refusal: they wait for space and for servers.
    placements = Allocate(static_cast<uint32_t>(links_.size()), LinkedChunkBytes(),
                          health_.ToAvoid(RealClock().SteadyNow()))
                     .value_or(std::vector<v1::ChunkPlacement>());
  }
  links_.clear();
  return absl::OkStatus();
}

absl::StatusOr<bool> DraftWriter::HasWantedCompression(const Job& job) {
  if (job.content.has_value()) return compress_;
  if (!compress_ || is_incompressible_) return true;
  const auto read = [&](uint64_t offset, char* out, size_t bytes) {
    return ReadJob(job, offset, out, bytes);
  };
  // Each sample costs a seek, so one chunk that does not shrink stands for those after it.
  ASSIGN_OR_RETURN(bool shrinks, LooksCompressible(job.length_bytes, read, /*samples_max=*/1));
  if (shrinks) {
    ASSIGN_OR_RETURN(shrinks, LooksCompressible(job.length_bytes, read));
  }
  return is_incompressible_ = !shrinks;
}

absl::StatusOr<bool> DraftWriter::LinkBatch(std::vector<v1::ChunkPlacement> placements) {
  std::vector<Written> chunks;
  std::vector<v1::ChunkPlacement> unused;
  LinkCalls batch;
  for (size_t i = 0; i < placements.size(); ++i) {
    v1::ChunkPlacement& placement = placements[i];
    unused.push_back(placement);
    if (i >= links_.size()) continue;
    const auto& [job, source] = links_[i];
    std::vector<v1::ReplicaLocation> chain = ChooseChain(job, placement);
    std::vector<v1::LinkChunksRequest::Link> links = MatchPlacement(source, placement, chain);
    if (links.empty()) continue;
    ASSIGN_OR_RETURN(const bool fits, HasWantedCompression(job));
    if (!fits) continue;
    unused.pop_back();
    for (size_t j = 0; j < links.size(); ++j)
      batch.Add(chain[j], std::move(links[j]), chunks.size());
    if (placement.has_stripe()) CopyChecksums(source, *placement.mutable_stripe());
    chunks.push_back(
        {job, placement, std::move(chain), {source.length_bytes(), Crc32c{source.crc32c()}, {}}});
  }
  {
    absl::MutexLock lock(&mu_);
    placements_.append_range(unused);
  }

  bool works = true;
  std::vector<bool> failed(chunks.size());
  const auto responses = transport_.LinkChunks(batch.calls);
  for (size_t i = 0; i < responses.size(); ++i) {
    const bool responded =
        responses[i].ok() && responses[i]->outcomes_size() == batch.calls[i].request.links_size();
    works &= responded;
    for (int j = 0; const size_t chunk : batch.chunks[i]) {
      if (!responded || responses[i]->outcomes(j++).code() != 0) failed[chunk] = true;
    }
  }
  std::vector<Written> durable;
  for (size_t i = 0; i < chunks.size(); ++i) {
    if (!failed[i]) durable.push_back(chunks[i]);
  }
  if (durable.empty()) return works;
  const absl::Status sealed = Seal(durable);
  if (ReasonOf(sealed) == v1::REASON_CHUNK_UNAVAILABLE) return false;
  RETURN_IF_ERROR(sealed);
  for (const Written& chunk : durable) {
    linked_.insert(chunk.job.position);
    Progressed(chunk.job.length_bytes);
  }
  return works;
}

}  // namespace ballast::client
