// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/completion_queue.h>

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/types/span.h"
#include "client/chunk/chunk_io.h"
#include "common/base/steady_time.h"
#include "common/rpc/bulk/bulk_channel.h"

namespace ballast::client {

// Sends a small chunk to all of its servers at once, with WriteSmallChunks. Chunks that arrive while a
// server has a call in flight share the next call, and so its sync. A lone write does not wait.
//
// Concurrency: thread-safe. The first write starts a thread that receives the responses.
// Lifetime: the constructor's arguments outlive it, and no write runs during destruction.
class SmallWrites {
 public:
  SmallWrites(const ChunkIoOptions& options, BulkChannelPool& channels);
  ~SmallWrites();
  SmallWrites(const SmallWrites&) = delete;
  SmallWrites& operator=(const SmallWrites&) = delete;

  struct Result {
    // For each server of the chain. UNIMPLEMENTED: nothing was stored there, and WriteChunk would work.
    std::vector<absl::Status> outcomes;
    std::optional<size_t> silent;  // the position of a watched server that ended the wait
    std::optional<size_t> stalled = std::nullopt;  // likewise, if its disk has stalled
  };
  // `watched`: the addresses of the chain, or none.
  Result Write(const ChunkWriteRequest& request, absl::string_view data, Crc32c crc32c,
               absl::Span<const std::string> watched);

 private:
  struct Pending;
  struct Call;
  // A chunk for the server at `position` of its chain.
  struct Part {
    std::shared_ptr<Pending> write;
    size_t position = 0;
  };
  using LaneKey = std::pair<std::string, std::string>;  // address and server id
  struct Lane {
    std::deque<Part> queue;
    bool busy = false;  // a call is in flight
    SteadyTime unsupported_until;
  };

  // Null, and the lane is idle, if nothing is queued.
  std::unique_ptr<Call> TakeCall(const LaneKey& key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Start(std::unique_ptr<Call> call) ABSL_LOCKS_EXCLUDED(mu_);
  void Send(std::unique_ptr<Call> call, bool new_connection) ABSL_LOCKS_EXCLUDED(mu_);
  void OnResponse(std::unique_ptr<Call> call) ABSL_LOCKS_EXCLUDED(mu_);
  void Finish(std::unique_ptr<Call> call, absl::Status status) ABSL_LOCKS_EXCLUDED(mu_);
  void Receive();

  const ChunkIoOptions& options_;
  BulkChannelPool& channels_;
  absl::Mutex mu_;
  std::map<LaneKey, Lane> lanes_ ABSL_GUARDED_BY(mu_);
  std::set<Call*> in_flight_ ABSL_GUARDED_BY(mu_);
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  std::unique_ptr<grpc::CompletionQueue> responses_;  // these two are set by the first write
  std::thread receiver_;
};

}  // namespace ballast::client
