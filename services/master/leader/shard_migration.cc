// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/shard_migration.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "services/master/leader/leader.h"

namespace ballast::master {
namespace {

constexpr size_t kCommandPageBytes = KiB(512);
constexpr size_t kFetchesMax = 16;
constexpr uint64_t kCommandBytesMax = MiB(256);  // of one shard; then its fetch begins anew
constexpr absl::Duration kForgottenAfter = absl::Seconds(30);
constexpr absl::Duration kSoon = absl::Milliseconds(20);

// The shard may hold anything that this group's level allows. A raise in flight counts, because it
// would be applied before the shard is frozen.
absl::Status CheckReceiverLevel(Leader& leader, FeatureLevel receiver) {
  const ReplicatedLog* const log = leader.proposer().log();
  if (log == nullptr) {
    return NotReadyError("the master is stopping", kSoon);
  }
  const FeatureLevel own = log->state().feature_level_proposed;
  if (receiver >= own) {
    return absl::OkStatus();
  }
  return MakeError(v1::REASON_NOT_SUPPORTED_YET,
                   absl::StrCat("the shard requires feature level ", own,
                                ", but the receiving group is at level ", receiver,
                                ": upgrade and start all of its members"));
}

// Shards whose state is being fetched from one group. With four, clients of both groups get a third less
// done, and the slowest operation takes twice as long (./dev bench shards).
constexpr int kAtOnce = 1;
// The sender stops serving when so few commands are missing, or when it never gets so few.
constexpr uint64_t kFewCommands = 32;
constexpr int kRoundsMax = 8;  // each has the commands that came during the one before
// Doubled with every failure in a row: each new beginning costs the sender an image.
constexpr absl::Duration kRetryAfter = absl::Milliseconds(50);
constexpr int kRetryDoublingsMax = 5;
constexpr absl::Duration kRestMax = absl::Seconds(1);

}  // namespace

ShardSender::ShardSender(Leader& leader, size_t piece_bytes)
    : leader_(leader), piece_bytes_(piece_bytes), next_fetch_(leader.term().value() << 32) {}

ShardSender::~ShardSender() { leader_.machine().SetTap(nullptr); }

absl::Status ShardSender::Check(ShardId id, ConfigVersion version) const {
  const MasterMachine& machine = leader_.machine();
  if (machine.config_version() < version) {
    return NotReadyError(
        absl::StrCat("configuration ", version.value(), " is not applied here yet"), kSoon);
  }
  const Shard* const shard = machine.FindShard(id);
  if (shard == nullptr || shard->move().version != version ||
      (shard->state() != mlog::SHARD_STATE_LEAVING && shard->state() != mlog::SHARD_STATE_FROZEN)) {
    return WrongGroupError(machine.config_version().value(),
                           absl::StrCat("shard ", id.value(), " is not migrating from this group"));
  }
  return absl::OkStatus();
}

// A leader has applied everything of earlier terms, so the shard's state is no older than the configuration.
bool ShardSender::HasNothing(ShardId id, ConfigVersion version) const {
  const Shard* const shard = leader_.machine().FindShard(id);
  return leader_.machine().config_version() >= version &&
         (shard == nullptr || shard->state() == mlog::SHARD_STATE_NONE);
}

absl::StatusOr<ShardSender::Fetch*> ShardSender::Find(ShardId shard, uint64_t fetch) {
  const auto it = fetches_.find(shard);
  if (it == fetches_.end() || it->second.id != fetch) {
    return MakeError(v1::REASON_FETCH_ENDED,
                     "this image is no longer available: restart the transfer");
  }
  it->second.used = leader_.Now();
  return &it->second;
}

void ShardSender::FetchShard(
    v1::FetchShardRequest request,
    absl::AnyInvocable<void(absl::StatusOr<v1::FetchShardResponse>)> done) {
  store::BlockingRead pending;
  absl::StatusOr<v1::FetchShardResponse> piece = TakePiece(request, pending);
  if (!pending) return done(std::move(piece));
  RunBlockingRead(leader_.read_pool(), leader_.executor(), std::move(pending),
                  life_.Guard([this, request, done = std::move(done)]() mutable {
                    FetchShard(request, std::move(done));
                  }));
}

absl::StatusOr<v1::FetchShardResponse> ShardSender::TakePiece(v1::FetchShardRequest& request,
                                                              store::BlockingRead& pending) {
  const ShardId id(request.shard());
  if (HasNothing(id, ConfigVersion(request.config_version()))) {
    v1::FetchShardResponse response;
    response.set_nothing_digest(Shard::NothingDigest(id, ConfigVersion(request.config_version())));
    return response;
  }
  RETURN_IF_ERROR(Check(id, ConfigVersion(request.config_version())));
  RETURN_IF_ERROR(CheckReceiverLevel(leader_, request.feature_level()));
  if (request.fetch() == 0) {
    if (!fetches_.contains(id) && fetches_.size() >= kFetchesMax) {
      return NotReadyError("other shards are being fetched from here", kSoon);
    }
    Fetch fetch;
    fetch.id = ++next_fetch_;
    request.set_fetch(fetch.id);
    fetch.image = leader_.machine().BeginImage(ImageNameOfShard(id));
    fetches_[id] = std::move(fetch);
    leader_.machine().SetTap([this](ShardId shard, uint64_t now_ms, const mlog::Command& command) {
      Record(shard, now_ms, command);
    });
  }
  ASSIGN_OR_RETURN(Fetch* const fetch, Find(id, request.fetch()));
  if (request.offset_bytes() == fetch->sent_bytes) {
    RETURN_IF_ERROR(SendNext(*fetch, pending));
    if (pending) return v1::FetchShardResponse();
  }
  if (request.offset_bytes() != fetch->sent_bytes - fetch->piece.size()) {
    return MakeError(v1::REASON_FETCH_ENDED, "this is not the next piece of the image");
  }
  v1::FetchShardResponse response;
  response.set_fetch(fetch->id);
  response.set_data(fetch->piece);
  response.set_image_bytes(fetch->image_bytes);
  response.set_image_crc32c(fetch->sent_bytes == fetch->image_bytes ? fetch->image_crc.value : 0);
  return response;
}

absl::Status ShardSender::SendNext(Fetch& fetch, store::BlockingRead& pending) const {
  while (fetch.image != nullptr && fetch.ahead.size() <= piece_bytes_) {
    pending = fetch.image->Prepare(piece_bytes_);
    if (pending) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string read, fetch.image->TryNext(piece_bytes_));
    fetch.ahead += read;
    if (read.empty()) {
      fetch.image.reset();
    }
  }
  fetch.piece = fetch.ahead.substr(0, piece_bytes_);
  fetch.ahead.erase(0, piece_bytes_);
  fetch.sent_bytes += fetch.piece.size();
  fetch.image_bytes = fetch.sent_bytes + fetch.ahead.size() +
                      (fetch.image == nullptr ? 0 : fetch.image->BytesLeft());
  fetch.image_crc = ExtendCrc32c(fetch.image_crc, fetch.piece);
  return absl::OkStatus();
}

void ShardSender::Record(ShardId shard, uint64_t now_ms, const mlog::Command& command) {
  const auto it = fetches_.find(shard);
  if (it == fetches_.end()) {
    return;
  }
  const bool ends_undo = command.has_shorten_grace() &&
                         leader_.machine().FindShard(shard)->deleted().stored_bytes() > 0;
  if (command.has_expire_drafts() || command.has_expire_sessions() || command.has_remove_doomed() ||
      command.has_observe_clock() || ends_undo) {
    // What these do depends on the clock, and the receiver has another one. The next image tells.
    fetches_.erase(it);
    return;
  }
  Fetch& fetch = it->second;
  mlog::Command::ReplayCommands::Applied applied;
  applied.set_now_ms(now_ms);
  applied.set_command(command.SerializeAsString());
  fetch.command_bytes += applied.command().size();
  fetch.commands.push_back(std::move(applied));
  if (fetch.command_bytes > kCommandBytesMax) {
    fetches_.erase(it);
  }
}

void ShardSender::FetchCommands(
    const v1::FetchCommandsRequest& request,
    absl::AnyInvocable<void(absl::StatusOr<v1::FetchCommandsResponse>)> done) {
  const ShardId id(request.shard());
  absl::Status checked = Check(id, ConfigVersion(request.config_version()));
  checked.Update(CheckReceiverLevel(leader_, request.feature_level()));
  if (!checked.ok()) return done(checked);
  if (!request.freeze() || !leader_.machine().FindShard(id)->serving()) {
    done(TakeCommands(request));
    return;
  }
  mlog::Command command = CommandFor(id);
  command.mutable_freeze_shard()->set_version(request.config_version());
  leader_.proposer().Propose(
      std::move(command), life_.Guard([this, request, done = std::move(done)](
                                          const absl::StatusOr<mlog::Result>& result) mutable {
        absl::Status frozen = StatusOfProposal(result);
        // The move may have been cancelled since.
        frozen.Update(Check(ShardId(request.shard()), ConfigVersion(request.config_version())));
        done(frozen.ok() ? TakeCommands(request) : frozen);
      }));
}

absl::StatusOr<v1::FetchCommandsResponse> ShardSender::TakeCommands(
    const v1::FetchCommandsRequest& request) {
  const ShardId id(request.shard());
  ASSIGN_OR_RETURN(Fetch* const fetch, Find(id, request.fetch()));
  if (fetch->image != nullptr || !fetch->ahead.empty() ||
      request.first() > fetch->commands.size()) {
    return MakeError(v1::REASON_FETCH_ENDED, "earlier data must be fetched before these commands");
  }
  if (fetch->digested == 0) {
    fetch->digest = fetch->image_crc.value;
  }
  v1::FetchCommandsResponse response;
  size_t bytes = 0;
  for (uint64_t i = request.first(); i < fetch->commands.size() && bytes < kCommandPageBytes; ++i) {
    const auto& applied = fetch->commands[i];
    bytes += applied.command().size();
    // The receiver logs a page as one entry, which a large system record fills by itself.
    if (bytes > kCommandPageBytes && i > request.first()) break;
    *response.add_applied() = applied;
    if (i == fetch->digested) {
      fetch->digest = Shard::ExtendDigest(fetch->digest, applied.now_ms(), applied.command());
      ++fetch->digested;
    }
  }
  response.set_count(fetch->commands.size());
  const Shard* const shard = leader_.machine().FindShard(id);
  response.set_frozen(shard != nullptr && shard->state() == mlog::SHARD_STATE_FROZEN);
  // Without it nothing can be installed, also if `frozen` is damaged on its way.
  const bool all = response.frozen() && fetch->digested == fetch->commands.size();
  response.set_digest(all ? fetch->digest : 0);
  return response;
}

void ShardSender::ReleaseShard(
    const v1::ReleaseShardRequest& request,
    absl::AnyInvocable<void(absl::StatusOr<v1::ReleaseShardResponse>)> done) {
  const ShardId id(request.shard());
  const absl::Status on_its_way = Check(id, ConfigVersion(request.config_version()));
  if (ReasonOf(on_its_way) == v1::REASON_WRONG_GROUP) {
    done(v1::ReleaseShardResponse());  // it was let go before, and the answer was lost
    return;
  }
  if (!on_its_way.ok()) {
    done(on_its_way);
    return;
  }
  mlog::Command command = CommandFor(id);
  command.mutable_release_shard()->set_version(request.config_version());
  leader_.proposer().Propose(std::move(command),
                             life_.Guard([this, id, done = std::move(done)](
                                             const absl::StatusOr<mlog::Result>& result) mutable {
                               const absl::Status released = StatusOfProposal(result);
                               if (!released.ok()) {
                                 done(released);
                                 return;
                               }
                               fetches_.erase(id);
                               done(v1::ReleaseShardResponse());
                             }));
}

void ShardSender::Tick() {
  erase_if(fetches_, [this](const auto& fetch) {
    return leader_.Now() - fetch.second.used > kForgottenAfter;
  });
  if (fetches_.empty()) {
    leader_.machine().SetTap(nullptr);
  }
}

ShardSender::Sent ShardSender::SentOf(ShardId shard) const {
  const auto it = fetches_.find(shard);
  return it == fetches_.end() ? Sent() : Sent{it->second.sent_bytes, it->second.image_bytes};
}

ShardReceiver::ShardReceiver(Leader& leader, ShardPeers* peers)
    : leader_(leader), peers_(peers), step_(leader.executor(), [this] { Step(); }) {}

void ShardReceiver::FindTasks() {
  erase_if(tasks_, [this](const auto& task) {  // a cancelled move is no task any more
    const Shard* const shard = leader_.machine().FindShard(task.first);
    return shard == nullptr || shard->move().version != task.second.version;
  });
  leader_.machine().ForEachShard([this](const Shard& shard) {
    const Shard::Move& move = shard.move();
    const bool incoming = shard.state() == mlog::SHARD_STATE_INCOMING;
    if ((!incoming && !shard.owned()) || move.peer.value() == 0) {
      return;
    }
    const auto known = tasks_.find(shard.id());
    // An attempt can fail although its InstallShard is applied. The task then follows the shard.
    if (known != tasks_.end() && known->second.version == move.version &&
        (incoming || known->second.phase != Phase::kWaiting)) {
      return;
    }
    Task& task = tasks_[shard.id()] = Task();
    task.from = move.peer;
    task.version = move.version;
    task.phase = incoming ? Phase::kWaiting : move.kept ? Phase::kReleased : Phase::kInstalled;
    task.since = leader_.Now();
  });
}

void ShardReceiver::Step() {
  if (peers_ == nullptr) {
    return;
  }
  FindTasks();
  std::map<GroupId, int> under_way;
  for (const auto& [shard, task] : tasks_) {
    under_way[task.from] += task.phase == Phase::kImage || task.phase == Phase::kCommands ? 1 : 0;
  }
  const SteadyTime now = leader_.Now();
  for (auto& [shard, task] : tasks_) {
    if (task.again_at > now) {
      step_.After(task.again_at - now);
    } else if (task.phase == Phase::kWaiting && under_way[task.from] < kAtOnce) {
      if (const SteadyTime until = rests_until_[task.from]; until > now) {
        step_.After(until - now);
        continue;
      }
      ++under_way[task.from];
      Begin(shard, task);
    } else if (task.phase == Phase::kCommands && task.asks_again) {
      AskForCommands(shard, task, task.freeze);
    } else if (task.phase == Phase::kInstalled && task.attempt == 0) {
      Release(shard, task);
    }
  }
  Finish();
}

ShardReceiver::Task* ShardReceiver::FindAttempt(ShardId shard, uint64_t attempt) {
  const auto it = tasks_.find(shard);
  return it != tasks_.end() && it->second.attempt == attempt ? &it->second : nullptr;
}

template <typename Answer, typename Then>
auto ShardReceiver::Answered(ShardId shard, const Task& task, Then then) {
  return life_.Guard([this, shard, attempt = task.attempt,
                      then = std::move(then)](absl::StatusOr<Answer> answer) mutable {
    Task* const now = FindAttempt(shard, attempt);
    if (now == nullptr) {
      return;
    }
    if (answer.ok()) {
      then(*now, *std::move(answer));
    } else {
      Retry(*now, answer.status());
    }
  });
}

void ShardReceiver::Propose(ShardId shard, Task& task, mlog::Command command,
                            absl::AnyInvocable<void(Task&)> then) {
  command.set_shard(shard.value());
  leader_.proposer().Propose(
      std::move(command),
      Answered<mlog::Result>(
          shard, task,
          [this, then = std::move(then)](Task& now, const mlog::Result& result) mutable {
            if (const absl::Status status = ToStatus(result); !status.ok()) {
              Retry(now, status);
            } else {
              now.failures = 0;
              then(now);
            }
          }));
}

void ShardReceiver::Retry(Task& task, const absl::Status& why) {
  task.attempt = 0;
  if (task.phase == Phase::kImage || task.phase == Phase::kCommands) {
    task.phase = Phase::kWaiting;
  }
  Pause(task, why);
}

void ShardReceiver::Pause(Task& task, const absl::Status& why) {
  if (task.failure.code() != why.code()) {
    LogInfo("master.shard_waits", {{"from", task.from.value()},
                                   {"version", task.version.value()},
                                   {"error", std::string(why.message())}});
  }
  task.failure = why;
  const absl::Duration pause =
      kRetryAfter * (int64_t{1} << std::min(task.failures++, kRetryDoublingsMax));
  task.again_at = leader_.Now() + pause;
  step_.After(pause);
}

// --- the image -----------------------------------------------------------------------------------

void ShardReceiver::Begin(ShardId shard, Task& task) {
  task.phase = Phase::kImage;
  task.begun_at = leader_.Now();
  task.attempt = next_attempt_++;
  task.fetch = task.bytes = task.image_bytes = task.replayed = 0;
  task.rounds = 0;
  task.round_end = 0;
  task.asks_again = task.freeze = false;
  AskForPiece(shard, task);
}

void ShardReceiver::AskForPiece(ShardId shard, Task& task) {
  task.asked_at = leader_.Now();
  v1::FetchShardRequest request;
  request.set_shard(shard.value());
  request.set_config_version(task.version.value());
  request.set_fetch(task.fetch);
  request.set_offset_bytes(task.bytes);
  request.set_feature_level(leader_.proposer().feature_level());
  peers_->FetchShard(
      task.from, request,
      Answered<v1::FetchShardResponse>(
          shard, task, [this, shard](Task& now, const v1::FetchShardResponse& piece) {
            TookPiece(shard, now, piece);
          }));
}

void ShardReceiver::TookPiece(ShardId shard, Task& task, const v1::FetchShardResponse& piece) {
  if (piece.nothing_digest() == Shard::NothingDigest(shard, task.version)) {
    Keep(shard, task);
    return;
  }
  task.fetch = piece.fetch();
  task.image_bytes = piece.image_bytes();
  mlog::Command command;
  mlog::Command::ReceiveShard& receive = *command.mutable_receive_shard();
  receive.set_version(task.version.value());
  receive.set_offset_bytes(task.bytes);
  receive.set_data(piece.data());
  task.bytes += piece.data().size();
  const bool last = task.bytes >= piece.image_bytes();
  receive.set_last(last);
  receive.set_crc32c(last ? piece.image_crc32c() : 0);
  Propose(shard, task, std::move(command), [this, shard, last](Task& now) {
    if (last) {
      now.phase = Phase::kCommands;
      AskForCommands(shard, now, /*freeze=*/false);
    }
  });
  if (!last && piece.data().empty()) {
    Retry(task, absl::DataLossError("the sender's image is truncated"));
  } else if (!last) {
    // Both groups work for clients alone as long as they did for this piece.
    leader_.executor().RunAfter(leader_.Now() - task.asked_at,
                                life_.Guard([this, shard, attempt = task.attempt] {
                                  if (Task* const now = FindAttempt(shard, attempt)) {
                                    AskForPiece(shard, *now);
                                  }
                                }));
  }
}

// --- what was changed since ----------------------------------------------------------------------

void ShardReceiver::AskForCommands(ShardId shard, Task& task, bool freeze) {
  v1::FetchCommandsRequest request;
  request.set_shard(shard.value());
  request.set_config_version(task.version.value());
  request.set_fetch(task.fetch);
  request.set_first(task.replayed);
  request.set_freeze(freeze);
  request.set_feature_level(leader_.proposer().feature_level());
  if (!std::exchange(task.asks_again, false)) {
    task.asked_at = leader_.Now();
  }
  if (freeze && !task.freeze) {
    task.frozen_at = leader_.Now();
  }
  task.freeze = freeze;
  peers_->FetchCommands(task.from, request,
                        life_.Guard([this, shard, attempt = task.attempt](
                                        absl::StatusOr<v1::FetchCommandsResponse> commands) {
                          Task* const found = FindAttempt(shard, attempt);
                          if (found == nullptr) {
                            return;
                          }
                          Task& now = *found;
                          if (commands.ok()) {
                            TookCommands(shard, now, *std::move(commands));
                          } else if (ReasonOf(commands.status()) == v1::REASON_FETCH_ENDED ||
                                     ReasonOf(commands.status()) == v1::REASON_WRONG_GROUP) {
                            Retry(now, commands.status());
                          } else {
                            // Perhaps nobody serves the shard now: what was fetched must not be fetched again.
                            now.asks_again = true;
                            Pause(now, commands.status());
                          }
                        }));
}

void ShardReceiver::TookCommands(ShardId shard, Task& task, v1::FetchCommandsResponse commands) {
  // If the sender's time stood still meanwhile, the periods that its later commands begin would
  // be shorter here. A new image aligns the clocks again.
  const bool has_all = commands.frozen() && commands.count() == task.replayed;
  if (!has_all && leader_.Now() - task.asked_at > Proposer::kStepMax) {
    Retry(task, absl::UnavailableError("the sending group did not respond for a long time"));
    return;
  }
  const uint64_t first = task.replayed;
  task.replayed += static_cast<uint64_t>(commands.applied_size());
  if (commands.applied_size() > 0) {
    mlog::Command command;
    mlog::Command::ReplayCommands& replay = *command.mutable_replay_commands();
    replay.set_version(task.version.value());
    replay.set_first(first);
    replay.mutable_applied()->Swap(commands.mutable_applied());
    Propose(shard, task, std::move(command), [](Task&) {});
  }
  const uint64_t missing = commands.count() - std::min(commands.count(), task.replayed);
  if (commands.frozen() && missing == 0) {
    Install(shard, task, commands.digest());
    return;
  }
  if (task.replayed >= task.round_end) {
    task.round_end = commands.count();
    ++task.rounds;
  }
  AskForCommands(shard, task,
                 commands.frozen() || missing <= kFewCommands || task.rounds > kRoundsMax);
}

// Proposed in one turn with the last commands, so that one sync of the log ends the time in which
// nobody serves the shard.
void ShardReceiver::Install(ShardId shard, Task& task, uint32_t digest) {
  mlog::Command command;
  mlog::Command::InstallShard& install = *command.mutable_install_shard();
  install.set_version(task.version.value());
  install.set_replayed(task.replayed);
  install.set_digest(digest);
  Propose(shard, task, std::move(command), [this, shard](Task& now) {
    now.phase = Phase::kInstalled;
    // Both groups work for clients alone twice as long as they did for this shard.
    const SteadyTime ended = leader_.Now();
    rests_until_[now.from] = ended + std::min(2 * (ended - now.begun_at), kRestMax);
    LogInfo("master.shard_received",
            {{"shard", shard.value()},
             {"from", now.from.value()},
             {"version", now.version.value()},
             {"unserved_ms", absl::ToInt64Milliseconds(ended - now.frozen_at)}});
    Release(shard, now);
    step_.Soon();  // another one may begin
  });
}

// Refused unless the move of what was frozen here was cancelled.
void ShardReceiver::Keep(ShardId shard, Task& task) {
  mlog::Command command;
  command.mutable_keep_shard()->set_version(task.version.value());
  Propose(shard, task, std::move(command), [this](Task& now) {
    now.phase = Phase::kReleased;
    step_.Soon();
  });
}

// --- the end -------------------------------------------------------------------------------------

void ShardReceiver::Release(ShardId shard, Task& task) {
  task.attempt = next_attempt_++;
  v1::ReleaseShardRequest request;
  request.set_shard(shard.value());
  request.set_config_version(task.version.value());
  peers_->ReleaseShard(task.from, request,
                       Answered<v1::ReleaseShardResponse>(
                           shard, task, [this](Task& now, const v1::ReleaseShardResponse&) {
                             now.phase = Phase::kReleased;
                             step_.Soon();
                           }));
}

// All that were let go are told to the controller together.
void ShardReceiver::Finish() {
  v1::FinishMigrationsRequest request;
  request.set_group_id(leader_.machine().group().value());
  std::vector<std::pair<ShardId, ConfigVersion>> finished;
  for (const auto& [shard, task] : tasks_) {
    if (task.phase == Phase::kReleased) {
      auto* const told = request.add_finished();
      told->set_shard(shard.value());
      told->set_config_version(task.version.value());
      finished.emplace_back(shard, task.version);
    }
  }
  if (finishing_ || finished.empty()) {
    return;
  }
  finishing_ = true;
  peers_->FinishMigrations(
      request, life_.Guard([this, finished = std::move(finished)](
                               const absl::StatusOr<v1::FinishMigrationsResponse>& told) {
        finishing_ = false;
        if (!told.ok()) {
          step_.After(kRetryAfter * 4);  // shardctl may be away for long
          return;
        }
        for (const auto& [shard, version] : finished) {
          mlog::Command command = CommandFor(shard);
          command.mutable_finish_shard()->set_version(version.value());
          // Lost: derived again from the shard's state.
          leader_.proposer().Propose(std::move(command),
                                     life_.Guard([this, moved = shard](const auto&) {
                                       tasks_.erase(moved);
                                       step_.Soon();
                                     }));
        }
      }));
}

// --- reports -------------------------------------------------------------------------------------

v1::ListMigrationsResponse ShardReceiver::Report() const {
  v1::ListMigrationsResponse response;
  const uint32_t us = leader_.machine().group().value();
  leader_.machine().ForEachShard([&](const Shard& shard) {
    const Shard::Move& move = shard.move();
    if (move.peer.value() == 0) {
      return;
    }
    v1::MigrationInfo& info = *response.add_migrations();
    info.set_shard(shard.id().value());
    info.set_config_version(move.version.value());
    const auto it = tasks_.find(shard.id());
    const bool comes = shard.state() == mlog::SHARD_STATE_INCOMING || shard.owned();
    info.set_from_group(comes ? move.peer.value() : us);
    info.set_to_group(comes ? us : move.peer.value());
    info.set_phase(v1::MigrationInfo::PHASE_WAITING);
    if (!comes) {
      const ShardSender::Sent sent = leader_.sender.SentOf(shard.id());
      info.set_bytes(sent.bytes);
      info.set_image_bytes(sent.image_bytes);
      info.set_phase(shard.state() == mlog::SHARD_STATE_FROZEN
                         ? v1::MigrationInfo::PHASE_CATCHING_UP
                     : sent.image_bytes > 0 ? v1::MigrationInfo::PHASE_COPYING
                                            : v1::MigrationInfo::PHASE_WAITING);
    } else if (it != tasks_.end()) {
      const Task& task = it->second;
      info.set_phase(task.phase == Phase::kWaiting    ? v1::MigrationInfo::PHASE_WAITING
                     : task.phase == Phase::kImage    ? v1::MigrationInfo::PHASE_COPYING
                     : task.phase == Phase::kCommands ? v1::MigrationInfo::PHASE_CATCHING_UP
                                                      : v1::MigrationInfo::PHASE_INSTALLED);
      info.set_bytes(task.bytes);
      info.set_image_bytes(task.image_bytes);
      info.set_since_ms(
          static_cast<uint64_t>(absl::ToInt64Milliseconds(leader_.Now() - task.since)));
      info.set_waiting_for(std::string(task.failure.message()));
    }
  });
  return response;
}

}  // namespace ballast::master
