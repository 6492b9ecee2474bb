// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <set>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "protos/chunkserver_control_service.pb.h"
#include "services/chunkserver/control/copies/chunk_copier.h"
#include "services/chunkserver/control/copies/traffic_control.h"
#include "services/chunkserver/control/post_gate.h"
#include "services/chunkserver/core/command_queue.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/label_store.h"
#include "services/chunkserver/store/server_identity.h"

namespace ballast::chunkserver {

// Carries out the masters' commands: makes their fence pairs durable first, then lets the store
// act, on the disk pool, a few at a time, or the copier, which has its own number. Deletes that wait
// together run as one batch.
//
// Guarantees: as CommandQueue; in addition every command that was taken in has one result, unless
// the process or, for a Delete, its stream ends first. A Delete is only carried out if its master
// gave it less than SetDeleteAge ago: while it waited here, on the way, or because this process
// stood still, the replicas that allowed it may have been lost, and a master that cannot reach this
// server cannot take it back. A disk that cannot store fences carries out nothing. Copies keep
// within the limits of `traffic` (null: none). Concurrency: lives on one executor: called there,
// `on_result` runs there. Lifetime: `store`, `identity`, `copier` and `traffic` outlive the tasks
// it posted; `gate` leads to its executor and is closed before it is destroyed.
class CommandRunner {
 public:
  static constexpr size_t kCommandsMax = 4096;
  static constexpr absl::Duration kDeleteAge = absl::Seconds(10);  // unless told otherwise

  using OnResult = absl::AnyInvocable<void(const QueuedCommand& command, v1::CommandResult result)>;

  CommandRunner(ChunkStore& store, ServerIdentity& identity, FenceTable fences, Clock& clock,
                std::shared_ptr<PostGate> gate, PostBlocking post_blocking, ChunkCopier& copier,
                TrafficControl* traffic, OnResult on_result);

  // Takes commands in that came on stream `source`, and were given after `ordered_after`. Results
  // come later or at once.
  void Take(uint64_t source, const google::protobuf::RepeatedPtrField<v1::Command>& commands,
            SteadyTime ordered_after);
  // The stream has ended; see CommandQueue::ForgetDeletes.
  void OnStreamEnded(uint64_t source) { queue_.ForgetDeletes(source); }
  void SetDeleteAge(absl::Duration most) { delete_age_ = most; }

 private:
  void Advance();
  void OnFencesStored(uint64_t version, const absl::Status& status);
  void Run(QueuedCommand queued);
  void RunDeletes(const QueuedCommand& first);
  void RunCopy(const QueuedCommand& queued);
  void RunLabels(const QueuedCommand& first);
  void OnDone(const QueuedCommand& queued, const v1::CommandResult& result);

  ChunkStore& store_;
  const std::shared_ptr<LabelStore> labels_;
  std::set<ChunkHandle>
      converted_;  // new fragments, which a trial decode reads right after their verification
  ServerIdentity& identity_;
  Clock& clock_;
  const std::shared_ptr<PostGate> gate_;
  const PostBlocking post_blocking_;
  ChunkCopier& copier_;
  TrafficControl* const traffic_;
  OnResult on_result_;
  CommandQueue queue_;
  bool storing_fences_ = false;
  absl::Duration delete_age_ = kDeleteAge;
};

}  // namespace ballast::chunkserver
