// SPDX-License-Identifier: Apache-2.0
// EmbeddedBackend::Move: asks the master to make the moves, and meanwhile fetches the commands of
// the servers that take part, since nobody else does.
#include <algorithm>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/synchronization/notification.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "gateway/json/embedded/embedded_backend.h"

namespace ballast::gateway {
namespace {

// Between two rounds of polls; grows while no command comes.
constexpr absl::Duration kPauseMin = absl::Milliseconds(1);
constexpr absl::Duration kPauseMax = absl::Milliseconds(20);
// How long Move waits for the deletes at the sources after the copies. Later ones are in the reply
// to a later heartbeat.
constexpr absl::Duration kSourceDeleteTimeout = absl::Seconds(3);

}  // namespace

// Makes the servers and the chunk of a move exist that no heartbeat named: the source has the chunk.
absl::Status EmbeddedBackend::AdoptMove(const ChunkMove& move, std::set<RelayedServer*>* adopted) {
  ASSIGN_OR_RETURN(RelayedServer* const from, connection_.relay->FindOrRegister(move.from));
  ASSIGN_OR_RETURN(RelayedServer* const to, connection_.relay->FindOrRegister(move.to));
  const std::vector<std::string> new_names = NewNames({move.chunk});
  for (RelayedServer* const server : {from, to}) {
    const bool gets_chunk = server == from && !new_names.empty();
    if (!adopted->insert(server).second && !gets_chunk) {
      continue;
    }
    if (gets_chunk) {
      RETURN_IF_ERROR(SendBeat(*server, ServerFacts(), absl::ZeroDuration()));
      RETURN_IF_ERROR(Adopt(new_names, *server));
    }
    {
      absl::MutexLock lock(&shared_.mu);
      std::vector<ChunkHandle> handles;
      for (const HeldReplica& replica : shared_.chunks.HeldBy(server->index)) {
        handles.push_back(replica.handle);
      }
      if (gets_chunk) {
        handles.push_back(*shared_.chunks.Find(move.chunk));
      }
      shared_.chunks.TakeList(server->index, handles, RealClock().SteadyNow());
    }
    RETURN_IF_ERROR(SendWithChunks(*server, ServerFacts(), absl::ZeroDuration()).status());
  }
  return absl::OkStatus();
}

absl::StatusOr<EmbeddedBackend::KnownMove> EmbeddedBackend::Find(const ChunkMove& move) {
  KnownMove known;
  {
    absl::MutexLock lock(&shared_.mu);
    const auto handle = shared_.chunks.Find(move.chunk);
    if (!handle.has_value()) {
      return MakeError(v1::REASON_CHUNK_NOT_FOUND, absl::StrCat("no chunk ", move.chunk));
    }
    known.handle = *handle;
  }
  known.from = connection_.relay->Find(move.from);
  known.to = connection_.relay->Find(move.to);
  if (known.from == nullptr || known.to == nullptr) {
    return MakeError(v1::REASON_UNKNOWN_SERVER,
                     absl::StrCat("no server ", known.from == nullptr ? move.from : move.to));
  }
  return known;
}

absl::StatusOr<std::vector<MoveOutcome>> EmbeddedBackend::Move(absl::Span<const ChunkMove> moves) {
  std::vector<MoveOutcome> outcomes(moves.size());
  std::vector<KnownMove> known;
  std::set<RelayedServer*> adopted;
  for (size_t i = 0; i < moves.size(); ++i) {
    if (!had_heartbeat_) {
      outcomes[i].status = AdoptMove(moves[i], &adopted);
    }
    if (outcomes[i].status.ok()) {
      auto move = Find(moves[i]);
      outcomes[i].status = move.status();
      if (move.ok()) {
        move->position = i;
        known.push_back(*move);
      }
    }
  }
  if (!known.empty()) {
    RunMoves(known, &outcomes);
  }
  return outcomes;
}

void EmbeddedBackend::RunMoves(absl::Span<const KnownMove> moves,
                               std::vector<MoveOutcome>* outcomes) {
  std::vector<v1::MoveReplicasRequest::Move> requests;
  std::set<RelayedServer*> involved;
  for (const KnownMove& move : moves) {
    v1::MoveReplicasRequest::Move& request = requests.emplace_back();
    request.set_handle(move.handle.value());
    request.set_from_server_id(move.from->id);
    request.set_to_server_id(move.to->id);
    involved.insert({move.from, move.to});
    absl::MutexLock lock(&shared_.mu);
    for (const ServerIndex holder : shared_.chunks.HoldersOf(move.handle)) {
      involved.insert(connection_.relay->FindByIndex(holder));  // may have to verify its replica
    }
  }
  absl::Notification answered;
  std::vector<client::MoveOutcome> answers;
  std::thread caller([&] {
    answers = connection_.client->MoveReplicas(requests, MovesTimeout(requests.size()));
    answered.Notify();
  });
  PollUntil(involved, [&] { return answered.HasBeenNotified(); });
  caller.join();

  std::vector<KnownMove> made;
  std::set<RelayedServer*> sources;
  for (size_t i = 0; i < moves.size(); ++i) {
    MoveOutcome outcome{answers[i].status, answers[i].bytes_copied};
    if (outcome.status.ok()) {
      made.push_back(moves[i]);
      sources.insert(moves[i].from);
      absl::MutexLock lock(&shared_.mu);
      shared_.chunks.OnMovedAway(moves[i].from->index, moves[i].handle);
    } else {
      outcome.status = WithNames(outcome.status, moves[i]);
    }
    (*outcomes)[moves[i].position] = std::move(outcome);
  }
  const SteadyTime end = RealClock().SteadyNow() + kSourceDeleteTimeout;
  // Polls all of them: the others must verify their replicas before the sources may delete theirs.
  PollUntil(involved, [&] {
    if (RealClock().SteadyNow() >= end) {
      return true;
    }
    absl::MutexLock lock(&shared_.mu);
    return std::none_of(made.begin(), made.end(), [&](const KnownMove& move) {
      shared_.mu.AssertHeld();
      return shared_.chunks.Holds(move.from->index, move.handle);
    });
  });
  for (RelayedServer* const source : sources) {
    runner_->WaitForDeletes(*source, kSourceDeleteTimeout);
  }
}

template <typename Done>
void EmbeddedBackend::PollUntil(const std::set<RelayedServer*>& servers, Done done) {
  absl::Duration pause = kPauseMin;
  SteadyTime last_beat = RealClock().SteadyNow();
  while (!done()) {
    bool got_commands = false;
    // The servers' senders may be waiting for this very move: their heartbeats do not come.
    const bool beat = RealClock().SteadyNow() - last_beat >= options_.heartbeat_interval / 2;
    last_beat = beat ? RealClock().SteadyNow() : last_beat;
    for (RelayedServer* const server : servers) {
      if (beat) {
        connection_.relay->Touch(*server);
      }
      auto commands = connection_.relay->Poll(*server);
      if (commands.ok() && !commands->empty()) {
        got_commands = true;
        runner_->Run(*server, *std::move(commands));
      }
    }
    pause = got_commands ? kPauseMin : std::min(pause * 3 / 2, kPauseMax);
    client::RealPacer().Wait(pause, nullptr);
  }
}

// The masters' errors name handles and ids; messages know names.
absl::Status EmbeddedBackend::WithNames(const absl::Status& status, const KnownMove& move) {
  std::string chunk;
  {
    absl::MutexLock lock(&shared_.mu);
    chunk = shared_.chunks.NameOf(move.handle);
  }
  const std::string text = absl::StrReplaceAll(status.message(), {{move.handle.ToString(), chunk},
                                                                  {move.from->id, move.from->name},
                                                                  {move.to->id, move.to->name}});
  const auto detail = DetailOf(status);
  return detail.has_value() ? MakeError(*detail, text) : absl::Status(status.code(), text);
}

}  // namespace ballast::gateway
