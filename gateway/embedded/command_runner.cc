// SPDX-License-Identifier: Apache-2.0
#include "gateway/embedded/command_runner.h"

#include <utility>

#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "gateway/remote/cluster_views.h"

namespace ballast::gateway {
namespace {

// Adopted chunks take no space, so the size of the disk does not limit a store.
constexpr uint64_t kStoreBytes = uint64_t{1} << 60;

bool Failed(const v1::CommandResult& result, absl::StatusCode code) {
  return result.code() == static_cast<uint32_t>(code);
}

v1::CommandResult FailedResult(const v1::Command& command, const absl::Status& status) {
  v1::CommandResult result;
  result.set_command_id(command.command_id());
  result.set_handle(command.handle());
  result.set_code(static_cast<uint32_t>(status.code()));
  result.set_reason(static_cast<uint32_t>(ReasonOf(status)));
  result.set_text(std::string(status.message()));
  return result;
}

}  // namespace

CommandRunner::CommandRunner(std::unique_ptr<chunkserver::HostedServers> hosted, std::string folder,
                             const ReplicaFacts& facts, HeartbeatRelay& relay, SharedChunks& shared)
    : folder_(std::move(folder)),
      facts_(facts),
      relay_(relay),
      shared_(shared),
      executor_(MakeThreadExecutor("gateway-runner")),
      hosted_(std::move(hosted)) {}

CommandRunner::~CommandRunner() {
  stopping_ = true;
  RunAndWait(*executor_, [] {});  // no task uses the hosted servers from here on
  hosted_.reset();                // posts its last results, which nobody handles
  StopExecutor(executor_);
}

void CommandRunner::Run(RelayedServer& server, HeartbeatRelay::Commands commands) {
  if (commands.empty()) {
    return;
  }
  {
    absl::MutexLock lock(&shared_.mu);
    for (const v1::Command& command : commands) {
      if (command.has_replicate()) {
        shared_.chunks.OnCopyStarted(server.index, ChunkHandle(command.handle()));
      }
    }
  }
  {
    absl::MutexLock lock(&mu_);
    for (const v1::Command& command : commands) {
      deletes_[server.index] += command.has_delete_replica() ? 1 : 0;
    }
  }
  executor_->Post([this, &server, commands = std::move(commands)] { Start(server, commands); });
}

void CommandRunner::RemoveFiles(RelayedServer& server, std::vector<ChunkHandle> handles) {
  if (handles.empty()) {
    return;
  }
  executor_->Post([this, &server, handles = std::move(handles)] {
    chunkserver::ChunkStore* const store = stopping_ ? nullptr : hosted_->store(server.id);
    if (store == nullptr) return;
    for (const ChunkHandle handle : handles) {
      if (shared_.Holds(server.index, handle)) continue;  // it came back meanwhile
      const absl::Status status = store->Delete(handle, /*length_bytes=*/0);
      if (!status.ok() && !absl::IsNotFound(status)) {
        LogWarning("gateway.file_left", {{"server", server.name},
                                         {"chunk", handle.ToString()},
                                         {"error", std::string(status.message())}});
      }
    }
  });
}

bool CommandRunner::WaitForDeletes(const RelayedServer& server, absl::Duration timeout) {
  absl::MutexLock lock(&mu_);
  const auto done = [&]()
                        ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return deletes_[server.index] == 0; };
  return deletes_ended_.WaitFor(mu_, timeout, done);
}

// --- on the executor -----------------------------------------------------------------------------

void CommandRunner::Start(RelayedServer& server, const HeartbeatRelay::Commands& commands) {
  for (const v1::Command& command : commands) {
    if (stopping_) {
      return;
    }
    absl::Status status = MakeFiles(server, command);
    if (status.ok()) {
      status = hosted_->Execute(
          server.id, {command}, [this, &server, command](const v1::CommandResult& result) {
            executor_->Post([this, &server, command, result] { Finish(server, command, result); });
          });
    }
    if (!status.ok()) {
      Finish(server, command, FailedResult(command, status));
    }
  }
}

absl::Status CommandRunner::MakeFiles(RelayedServer& server, const v1::Command& command) {
  RETURN_IF_ERROR(OpenStore(server).status());
  const ChunkHandle handle(command.handle());
  if (!command.has_replicate()) {
    return MakeFile(server, handle);
  }
  for (const v1::ReplicaLocation& source : command.replicate().sources()) {
    if (const RelayedServer* const holder = relay_.FindById(source.server_id())) {
      RETURN_IF_ERROR(MakeFile(*holder, handle));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<chunkserver::ChunkStore*> CommandRunner::OpenStore(const RelayedServer& server) {
  if (chunkserver::ChunkStore* const store = hosted_->store(server.id)) {
    return store;
  }
  RETURN_IF_ERROR(hosted_->AddServer({.server_id = server.id,
                                      .folder = JoinPath(folder_, server.id),
                                      .capacity_bytes = kStoreBytes,
                                      .capacity_is_nominal = true}));
  return hosted_->store(server.id);
}

absl::Status CommandRunner::MakeFile(const RelayedServer& server, ChunkHandle handle) {
  if (!shared_.Holds(server.index, handle)) {
    return absl::OkStatus();  // the store will say that it is not there
  }
  ASSIGN_OR_RETURN(chunkserver::ChunkStore* const store, OpenStore(server));
  if (store->Stat(handle).ok()) {
    return absl::OkStatus();
  }
  const absl::Status status = store->CreateZeroChunk(handle, facts_.length_bytes);
  return absl::IsAlreadyExists(status) ? absl::OkStatus() : status;
}

void CommandRunner::Finish(RelayedServer& server, const v1::Command& command,
                           v1::CommandResult result) {
  if (stopping_) {
    return;
  }
  const ChunkHandle handle(command.handle());
  {
    absl::MutexLock lock(&shared_.mu);
    AdoptedChunks& chunks = shared_.chunks;
    const bool done = result.code() == 0;
    if (command.has_replicate()) {
      chunks.OnCopyEnded(server.index, handle);
    }
    const bool gone = Failed(result, absl::StatusCode::kNotFound);
    if (command.has_delete_replica() && (done || gone)) {
      chunks.OnDeleted(server.index, handle);
    } else if (command.has_replicate() && done) {
      chunks.OnReceived(server.index, handle);
    } else if (command.has_verify() && Failed(result, absl::StatusCode::kDataLoss)) {
      chunks.OnFoundCorrupt(server.index, handle);
    } else if (command.has_keep() && done) {
      chunks.OnKept(server.index, handle);
    }
  }
  if (result.code() != 0) {
    LogInfo("gateway.command_failed", {{"server", server.name},
                                       {"chunk", handle.ToString()},
                                       {"code", result.code()},
                                       {"text", result.text()}});
  }
  relay_.AddResult(server, std::move(result));
  const auto [waiting, is_first] = to_report_.emplace(&server, 0);
  waiting->second += command.has_delete_replica() ? 1 : 0;
  if (is_first) {  // one report for all results that are there when its turn comes
    executor_->Post([this, &server] { Report(server); });
  }
}

void CommandRunner::Report(RelayedServer& server) {
  const int deletes = to_report_.extract(&server).mapped();
  if (stopping_) {
    return;
  }
  auto commands = relay_.SendLists(server, [&](HeartbeatRelay::Lists* lists) {
    WriteReplicaLists(shared_.HeldBy(server.index), facts_, lists);
  });
  if (commands.ok()) {
    Run(server, *std::move(commands));
  } else {
    // The next heartbeat has it all.
    LogInfo("gateway.report_failed",
            {{"server", server.name}, {"error", std::string(commands.status().message())}});
  }
  absl::MutexLock lock(&mu_);
  deletes_[server.index] -= deletes;
  deletes_ended_.NotifyAll();
}

}  // namespace ballast::gateway
