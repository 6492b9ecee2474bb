// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstring>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/functional/function_ref.h"
#include "client/chunk/chunk_route.h"
#include "client/chunk/chunk_transport.h"
#include "client/object/draft_writer.h"
#include "client/object/transfer_memory.h"
#include "common/base/check.h"
#include "common/base/reed_solomon.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/compressed_chunk.h"
#include "common/types/chunks/stripe.h"
#include "common/types/cluster/server_place.h"
#include "common/types/error.h"
#include "protos/common.pb.h"

namespace ballast::client {
namespace {

// The bytes of a chunk that is to be erasure-coded.
struct StripeInput {
  uint64_t length_bytes = 0;
  std::shared_ptr<const char> memory;  // all of them, or null
  // Used without `memory`. Fills `out`, or fails.
  absl::FunctionRef<absl::Status(uint64_t offset, char* out, size_t bytes)> read;
};

struct StripeWriteResult {
  absl::Status status;
  std::optional<int> failed_fragment;  // absent with an error: the input is at fault
};

// Of each fragment. A step stays in the processor's cache while it is encoded, checksummed and sent.
constexpr uint64_t kStripeStepBytes = KiB(256);

// Encodes a chunk and writes its fragments to the servers of `stripe` side by side, one try. On success all
// are durable, and `stripe` has the length and the checksums. After an error its handles are spent.
//
// Parity of a chunk in memory takes m/k of its length. Other input is read once, in small steps.
// No thread is started.
// `options`: the timeouts of each write. Requires: a valid geometry, and one server for each fragment.
class StripeWrite {
 public:
  StripeWrite(const StripeInput& input, v1::Stripe& stripe)
      : input_(input),
        stripe_(stripe),
        geometry_{ErasureProfile::Of(stripe), input.length_bytes},
        profile_(geometry_.profile),
        piece_bytes_(geometry_.piece_bytes()),
        encoder_(ReedSolomon::Encoder(profile_.data, profile_.data, profile_.parity)),
        buffer_(input.memory != nullptr ? profile_.parity * piece_bytes_
                                        : profile_.fragments() * kStripeStepBytes) {}

  StripeWriteResult Run(ChunkTransport& transport, const ChunkWriteRequest& options) {
    absl::Status status = Open(transport, options);
    for (uint64_t offset = 0; status.ok() && offset < piece_bytes_; offset += kStripeStepBytes) {
      status = Step(offset, std::min(kStripeStepBytes, piece_bytes_ - offset));
    }
    std::vector<uint32_t> checksums;
    for (uint32_t i = 0; status.ok() && i < profile_.fragments(); ++i) {
      status = Blame(i, feeds_[i].upload().Wait());
      checksums.push_back(feeds_[i].crc32c().value);
      stripe_.mutable_fragments(static_cast<int>(i))->set_crc32c(checksums.back());
    }
    if (status.ok()) {
      stripe_.set_length_bytes(static_cast<uint32_t>(input_.length_bytes));
      stripe_.set_crc32c(CombineFragments(geometry_, checksums));
    }
    return {status, failed_fragment_};
  }

 private:
  absl::Status Blame(uint32_t index, absl::Status status) {
    if (!status.ok()) failed_fragment_ = static_cast<int>(index);
    return status;
  }

  std::shared_ptr<const char> MemoryOf(uint32_t index) const {
    if (input_.memory == nullptr) return nullptr;
    if (index < profile_.data) return {input_.memory, input_.memory.get() + index * piece_bytes_};
    return buffer_.Share((index - profile_.data) * piece_bytes_);
  }

  absl::Status Open(ChunkTransport& transport, ChunkWriteRequest request) {
    request.group = std::make_shared<WriteGroup>();
    for (const auto& fragment : stripe_.fragments())
      request.group->servers.push_back(fragment.replicas(0));
    for (uint32_t i = 0; i < profile_.fragments(); ++i) {
      const v1::Stripe::Fragment& fragment = stripe_.fragments(static_cast<int>(i));
      request.handle = ChunkHandle(fragment.handle());
      request.chain = {fragment.replicas(0)};
      request.length_hint_bytes = geometry_.FragmentBytes(i);
      request.data = MemoryOf(i);
      request.rarely_read = i >= profile_.data;
      absl::StatusOr<std::unique_ptr<ChunkUpload>> upload = transport.OpenWrite(request);
      RETURN_IF_ERROR(Blame(i, upload.status()));
      feeds_.emplace_back(*std::move(upload));
    }
    return absl::OkStatus();
  }

  // Encodes and sends `bytes` at `offset` of every fragment.
  absl::Status Step(uint64_t offset, uint64_t bytes) {
    const bool in_memory = input_.memory != nullptr;
    std::vector<const char*> data(profile_.data);
    std::string padded;
    for (uint32_t i = 0; i < profile_.data; ++i) {
      const uint64_t stored = geometry_.StoredBytes(i, offset, bytes);
      const uint64_t from = i * piece_bytes_ + offset;
      char* const room = in_memory ? nullptr : buffer_.data() + i * kStripeStepBytes;
      if (stored > 0) {
        if (!in_memory) RETURN_IF_ERROR(input_.read(from, room, stored));
        data[i] = in_memory ? input_.memory.get() + from : room;
        RETURN_IF_ERROR(Send(i, {data[i], stored}));
      }
      if (stored < bytes) {  // only the last data fragment
        padded.assign(bytes, '\0');
        if (stored > 0) std::memcpy(padded.data(), data[i], stored);
        data[i] = padded.data();
      }
    }
    std::vector<char*> parity(profile_.parity);
    for (uint32_t i = 0; i < profile_.parity; ++i) {
      parity[i] = buffer_.data() +
                  (in_memory ? i * piece_bytes_ + offset : (profile_.data + i) * kStripeStepBytes);
    }
    encoder_.Apply(data, parity, bytes);
    for (uint32_t i = 0; i < profile_.parity; ++i) {
      RETURN_IF_ERROR(Send(profile_.data + i, {parity[i], bytes}));
    }
    return absl::OkStatus();
  }

  absl::Status Send(uint32_t index, absl::string_view bytes) {
    ChunkFeed& feed = feeds_[index];
    const bool last = feed.length_bytes() + bytes.size() == geometry_.FragmentBytes(index);
    return Blame(index, feed.Append(bytes, last));
  }

  const StripeInput& input_;
  v1::Stripe& stripe_;
  const StripeGeometry geometry_;
  const ErasureProfile profile_;
  const uint64_t piece_bytes_;
  const ReedSolomon encoder_;
  // For input in memory, the whole parity fragments; otherwise one step of each fragment.
  const WriteMemory buffer_;
  std::vector<ChunkFeed> feeds_;
  std::optional<int> failed_fragment_;
};

}  // namespace

// How a DraftWriter gets handles and servers for its chunks, and which servers it avoids.

bool DraftWriter::NamesAny(const v1::ChunkPlacement& placement,
                           const std::vector<std::string>& ids) {
  const auto named = [&](const v1::ReplicaLocation& s) {
    return std::ranges::contains(ids, s.server_id());
  };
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
    if (std::erase_if(placed_without_,
                      [&](const auto& id) { return !std::ranges::contains(avoid, id); }) > 0) {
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
  *request.mutable_preferred() = PreferredServers();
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
  const auto server = std::ranges::find(chain, culprit, &v1::ReplicaLocation::server_id);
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

// How a DraftWriter compresses a chunk.

absl::Status DraftWriter::Compress(Job& job, std::optional<ChunkBuffer>& buffer) {
  if (!compress_) return absl::OkStatus();
  if (job.buffer == nullptr) buffer.reset();  // of the previous chunk
  const auto read = [&](uint64_t offset, char* out, size_t bytes) {
    return ReadJob(job, offset, out, bytes);
  };
  if (!job.copy.sources().empty()) {  // servers can copy it, and each sample costs a request
    ASSIGN_OR_RETURN(const bool worth_fetching, LooksCompressible(job.length_bytes, read, 1));
    if (!worth_fetching) return absl::OkStatus();
    job.copy.clear_sources();
  }
  RETURN_IF_ERROR(FetchCopy(job, buffer));
  ASSIGN_OR_RETURN(const bool promising, LooksCompressible(job.length_bytes, read));
  if (!promising) return absl::OkStatus();

  // A chunk of a file takes no more memory than one of a stream.
  const bool in_place = job.buffer != nullptr;
  const uint64_t memory_bytes_max = in_place ? UINT64_MAX : options_.stream_chunk_bytes;
  if (!in_place) buffer.emplace(job.length_bytes, MemoryLimitFor(job.length_bytes));
  absl::Status written;
  const auto write = [&](uint64_t offset, absl::string_view bytes) {
    return written = buffer->Rewrite(offset, bytes, memory_bytes_max);
  };
  const auto outcome = CompressChunk(job.length_bytes, read, write);
  if (!in_place && !written.ok()) return absl::OkStatus();  // uncompressed, it needs no buffer
  RETURN_IF_ERROR(outcome.status());
  const std::optional<CompressedChunk>& chunk = *outcome;
  if (!chunk.has_value()) return absl::OkStatus();
  if (job.crc32c.value_or(chunk->content_crc32c) != chunk->content_crc32c) {
    return MakeError(v1::REASON_CHECKSUM_MISMATCH,
                     "what was read does not have its checksum; nothing was stored");
  }
  job.content.emplace().set_length_bytes(static_cast<uint32_t>(chunk->content_bytes));
  job.content->set_crc32c(chunk->content_crc32c.value);
  job.buffer = &*buffer;
  job.length_bytes = chunk->stored_bytes;
  job.crc32c = chunk->stored_crc32c;
  return absl::OkStatus();
}

// How a DraftWriter stores a chunk as a stripe.

std::vector<v1::ReplicaLocation> DraftWriter::ChooseChain(const Job& job,
                                                          v1::ChunkPlacement& placement) {
  const StripeGeometry geometry{ErasureProfile::Of(placement.stripe()), job.length_bytes};
  std::vector<v1::ReplicaLocation> servers;
  for (const v1::Stripe::Fragment& fragment : placement.stripe().fragments()) {
    if (fragment.replicas_size() == 1) servers.push_back(fragment.replicas(0));
  }
  const bool usable = geometry.profile.coded() && geometry.valid() &&
                      servers.size() == geometry.profile.fragments() &&
                      servers.size() == static_cast<size_t>(placement.stripe().fragments_size());
  if (usable) return servers;
  placement.clear_stripe();
  return {placement.servers().begin(), placement.servers().end()};
}

absl::StatusOr<ChunkWriteResult> DraftWriter::TryStripe(const Job& job, v1::Stripe& stripe,
                                                        bool leave_if_silent,
                                                        absl::Status* source_status) {
  Job held = job;
  std::optional<ChunkBuffer> fetched;
  RETURN_IF_ERROR(*source_status = FetchCopy(held, fetched));
  const auto read = [&](uint64_t offset, char* out, size_t bytes) {
    return ReadJob(held, offset, out, bytes);
  };
  ChunkWriteRequest options;
  options.timeout = kChunkTimeout;
  options.leave_if_silent = leave_if_silent;
  const StripeInput input{job.length_bytes,
                          held.buffer == nullptr ? nullptr : held.buffer->memory(), read};
  CHECK(ErasureProfile::Of(stripe).coded());
  const StripeWriteResult written = StripeWrite(input, stripe).Run(transport_, options);
  if (written.failed_fragment.has_value()) {
    return NamingServer(written.status, stripe.fragments(*written.failed_fragment).replicas(0));
  }
  RETURN_IF_ERROR(*source_status = written.status);
  const Crc32c crc32c{stripe.crc32c()};
  if (held.crc32c.value_or(crc32c) != crc32c) {
    return *source_status =
               MakeError(v1::REASON_CHECKSUM_MISMATCH,
                         "what was read does not have its checksum; nothing was stored");
  }
  Progressed(job.length_bytes);
  return ChunkWriteResult{stripe.length_bytes(), crc32c, {}};
}

}  // namespace ballast::client
