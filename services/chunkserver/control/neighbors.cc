// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/neighbors.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/status_macros.h"
#include "common/types/chunks/blocks.h"
#include "common/types/error.h"

namespace ballast::chunkserver {
namespace {

absl::StatusOr<SourceMessage> ReadRange(ChunkStore& store, const SourceRequest& request) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const OpenChunk> chunk, store.Open(request.handle));
  const uint64_t length = chunk->header.length_bytes;
  if (request.offset_bytes >= length) {
    return MakeError(v1::REASON_OUT_OF_RANGE, "the replica is too short");
  }
  const uint64_t first = request.offset_bytes / kBlockBytes;
  const uint64_t count =
      BlockCount(std::min(length, request.offset_bytes + request.length_bytes)) - first;
  const std::shared_ptr<char[]> data(new char[count * kBlockBytes]);
  ASSIGN_OR_RETURN(const size_t bytes, store.ReadBlocks(*chunk, first, count, data.get()));
  const auto blocks = chunk->header.blocks.begin() + static_cast<ptrdiff_t>(first);
  return SourceMessage{first * kBlockBytes,
                       {blocks, blocks + static_cast<ptrdiff_t>(count)},
                       {absl::string_view(data.get(), bytes)},
                       data,
                       /*verified=*/true};
}

// All but its public methods run on the executor.
class NeighborStream final : public SourceStream,
                             public std::enable_shared_from_this<NeighborStream> {
 public:
  NeighborStream(std::shared_ptr<Neighbors> neighbors, SourceRequest request, SourceEvents events,
                 Executor& executor, std::shared_ptr<PostGate> gate)
      : neighbors_(std::move(neighbors)),
        request_(std::move(request)),
        events_(std::move(events)),
        executor_(executor),
        gate_(std::move(gate)) {}

  void Next() override {
    gate_->Post([self = shared_from_this()] { self->Advance(); });
  }
  void Cancel() override {
    gate_->Post([self = shared_from_this()] { self->End(absl::CancelledError("cancelled")); });
  }
  bool on_idle_connection() const override { return false; }

 private:
  void Advance() {
    if (ended_ || timer_.has_value()) return End(absl::OkStatus());
    timer_ = executor_.RunAfter(request_.timeout, [self = shared_from_this()] {
      self->End(absl::DeadlineExceededError("the disk did not respond in time"));
    });
    neighbors_->Read(request_, [self = shared_from_this()](absl::StatusOr<SourceMessage> message) {
      self->gate_->Post([self, message = std::move(message)]() mutable {
        if (self->ended_ || !message.ok()) return self->End(message.status());
        self->events_.on_message(*std::move(message));
      });
    });
  }

  void End(const absl::Status& status) {
    if (std::exchange(ended_, true)) return;
    if (timer_.has_value()) executor_.Cancel(*timer_);
    std::exchange(events_, {}).on_end(status);
  }

  const std::shared_ptr<Neighbors> neighbors_;
  const SourceRequest request_;
  SourceEvents events_;
  Executor& executor_;
  const std::shared_ptr<PostGate> gate_;
  std::optional<Executor::TimerId> timer_;  // set once the read has begun
  bool ended_ = false;
};

}  // namespace

struct Neighbors::Reading {
  SourceRequest request;
  Done done;
};

void Neighbors::Add(const std::string& server_id, Member member) {
  absl::MutexLock lock(&mu_);
  members_.insert_or_assign(server_id, std::move(member));
}

void Neighbors::Remove(const std::string& server_id) {
  absl::MutexLock lock(&mu_);
  members_.erase(server_id);
}

bool Neighbors::Contains(const std::string& server_id) const {
  absl::MutexLock lock(&mu_);
  return members_.contains(server_id);
}

void Neighbors::Read(const SourceRequest& request, Done done) {
  const auto reading = std::make_shared<Reading>(Reading{request, std::move(done)});
  Task granted = [self = shared_from_this(), reading] {
    absl::MutexLock lock(&self->mu_);
    const auto member = self->members_.find(reading->request.source.server_id());
    if (member != self->members_.end()) self->PostLocked(member->second, reading);
  };
  absl::MutexLock lock(&mu_);
  const auto member = members_.find(request.source.server_id());
  if (member == members_.end()) return;
  const std::shared_ptr<TrafficGate> gate = member->second.send_gate(request.traffic);
  if (gate == nullptr || !gate->Ask(request.length_bytes, std::move(granted)).has_value()) {
    PostLocked(member->second, reading);
  }
}

void Neighbors::PostLocked(const Member& member, std::shared_ptr<Reading> reading) {
  member.post_blocking([store = member.store, reading = std::move(reading)] {
    reading->done(ReadRange(*store, reading->request));
  });
}

std::shared_ptr<SourceStream> NeighborSources::Open(const SourceRequest& request,
                                                    SourceEvents events) {
  const bool is_short = request.length_bytes > 0 && request.length_bytes <= request.message_bytes;
  if (!request.stored_only || !is_short || !IsNeighbor(request.source)) {
    return network_.Open(request, std::move(events));
  }
  return std::make_shared<NeighborStream>(neighbors_, request, std::move(events), executor_, gate_);
}

}  // namespace ballast::chunkserver
