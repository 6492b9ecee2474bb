// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/shard_sender.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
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

absl::StatusOr<v1::FetchShardResponse> ShardSender::FetchShard(
    const v1::FetchShardRequest& request) {
  v1::FetchShardRequest copy = request;
  return TakePiece(copy, nullptr);
}

void ShardSender::FetchShard(
    v1::FetchShardRequest request,
    absl::AnyInvocable<void(absl::StatusOr<v1::FetchShardResponse>)> done) {
  store::BlockingRead pending;
  absl::StatusOr<v1::FetchShardResponse> piece = TakePiece(request, &pending);
  if (!pending) return done(std::move(piece));
  RunBlockingRead(leader_.read_pool(), leader_.executor(), std::move(pending),
                  life_.Guard([this, request, done = std::move(done)]() mutable {
                    FetchShard(request, std::move(done));
                  }));
}

absl::StatusOr<v1::FetchShardResponse> ShardSender::TakePiece(v1::FetchShardRequest& request,
                                                              store::BlockingRead* pending) {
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
    fetch.image = leader_.machine().BeginImage(ShardImageName(id));
    fetches_[id] = std::move(fetch);
    leader_.machine().SetTap([this](ShardId shard, uint64_t now_ms, const mlog::Command& command) {
      Record(shard, now_ms, command);
    });
  }
  ASSIGN_OR_RETURN(Fetch* const fetch, Find(id, request.fetch()));
  if (request.offset_bytes() == fetch->sent_bytes) {
    RETURN_IF_ERROR(SendNext(*fetch, pending));
    if (pending != nullptr && *pending) return v1::FetchShardResponse();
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

absl::Status ShardSender::SendNext(Fetch& fetch, store::BlockingRead* pending) const {
  while (fetch.image != nullptr && fetch.ahead.size() <= piece_bytes_) {
    if (pending != nullptr) {
      *pending = fetch.image->Prepare(piece_bytes_);
      if (*pending) return absl::OkStatus();
    }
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
  if (absl::Status on_its_way = Check(id, ConfigVersion(request.config_version()));
      !on_its_way.ok()) {
    done(on_its_way);
    return;
  }
  if (absl::Status level = CheckReceiverLevel(leader_, request.feature_level()); !level.ok()) {
    done(level);
    return;
  }
  if (!request.freeze() || !leader_.machine().FindShard(id)->serving()) {
    done(TakeCommands(request));
    return;
  }
  mlog::Command command;
  command.set_shard(id.value());
  command.mutable_freeze_shard()->set_version(request.config_version());
  leader_.proposer().Propose(
      std::move(command), life_.Guard([this, request, done = std::move(done)](
                                          const absl::StatusOr<mlog::Result>& result) mutable {
        absl::Status frozen = result.ok() ? ToStatus(*result) : result.status();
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
  mlog::Command command;
  command.set_shard(id.value());
  command.mutable_release_shard()->set_version(request.config_version());
  leader_.proposer().Propose(
      std::move(command), life_.Guard([this, id, done = std::move(done)](
                                          const absl::StatusOr<mlog::Result>& result) mutable {
        const absl::Status released = result.ok() ? ToStatus(*result) : result.status();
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

}  // namespace ballast::master
