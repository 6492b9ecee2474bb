// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "common/base/crc.h"
#include "common/types/limits.h"
#include "services/master/metadata/shard/shard.h"
#include "services/master/metadata/shard/shard_reading.h"

// A shard between two groups (docs/design/shard_migration.md).

namespace ballast::master {
namespace {

constexpr uint64_t kImageBytesMax = uint64_t{64} << 30;

mlog::Result NotOnItsWay() {
  return Refusal(v1::REASON_WRONG_GROUP, "the shard is not on its way by this configuration");
}

mlog::Result DoesNotFollow() {
  return Refusal(v1::REASON_FETCH_ENDED, "this does not follow what has been received");
}

uint64_t Shift(uint64_t ms, int64_t offset_ms) {
  if (offset_ms >= 0) {
    const uint64_t later = static_cast<uint64_t>(offset_ms);
    return ms > std::numeric_limits<uint64_t>::max() - later ? ms : ms + later;
  }
  return ms - std::min(ms, static_cast<uint64_t>(-offset_ms));
}

}  // namespace

// Nobody can install a shard without what only a frozen one says. Whether it was installed then is for the
// other group to say.
bool Shard::TakeBack(ConfigVersion version, GroupId from) {
  if (move_.peer != from ||
      (state_ != mlog::SHARD_STATE_LEAVING && state_ != mlog::SHARD_STATE_FROZEN)) {
    return false;
  }
  const bool frozen = state_ == mlog::SHARD_STATE_FROZEN;
  state_ = frozen ? mlog::SHARD_STATE_INCOMING : mlog::SHARD_STATE_OWNED;
  if (!frozen) acquired_version_ = version;
  move_ = {.peer = from, .version = version, .kept = true};
  return true;
}

// But for one whose move is cancelled, no shard is moved again before it has arrived. So whoever applies that and
// has one still on its way has an old log, or a new one that learns what became of the group's shards before it.
bool Shard::Acquire(ConfigVersion version, GroupId from) {
  const bool is_relic = from.value() != 0 && (state_ == mlog::SHARD_STATE_INCOMING ||
                                              state_ == mlog::SHARD_STATE_LEAVING);
  if (state_ != mlog::SHARD_STATE_NONE && state_ != mlog::SHARD_STATE_FROZEN && !is_relic) {
    return false;
  }
  if (from.value() == 0) {
    state_ = mlog::SHARD_STATE_OWNED;
    acquired_version_ = version;
    move_ = {};
    return true;
  }
  Empty();
  state_ = mlog::SHARD_STATE_INCOMING;
  move_ = {.peer = from, .version = version};
  return true;
}

bool Shard::Lose(ConfigVersion version, GroupId to) {
  if (state_ == mlog::SHARD_STATE_INCOMING) {
    Empty();
    state_ = mlog::SHARD_STATE_NONE;
    move_ = {};
    return true;
  }
  if (state_ == mlog::SHARD_STATE_FROZEN && move_.peer.value() == 0 && to.value() != 0) {
    move_ = {.peer = to, .version = version};
    return false;
  }
  if (state_ != mlog::SHARD_STATE_OWNED) return false;
  state_ = to.value() == 0 ? mlog::SHARD_STATE_FROZEN : mlog::SHARD_STATE_LEAVING;
  move_ = {.peer = to, .version = version};
  return true;
}

void Shard::Empty() {
  Shard empty(id_, shard_count_, database_);
  empty.observer_ = observer_;
  empty.state_ = state_;
  empty.acquired_version_ = acquired_version_;
  empty.move_ = {.peer = move_.peer, .version = move_.version};
  *this = std::move(empty);
}

bool Shard::IsMove(mlog::Command::OpCase op) {
  switch (op) {
    case mlog::Command::kReceiveShard:
    case mlog::Command::kReplayCommands:
    case mlog::Command::kInstallShard:
    case mlog::Command::kFreezeShard:
    case mlog::Command::kReleaseShard:
    case mlog::Command::kFinishShard:
    case mlog::Command::kKeepShard:
      return true;
    default:
      return false;
  }
}

uint32_t Shard::ExtendDigest(uint32_t digest, uint64_t now_ms, absl::string_view command) {
  std::string head;
  for (const uint64_t number : {now_ms, static_cast<uint64_t>(command.size())}) {
    for (int i = 0; i < 8; ++i) head.push_back(static_cast<char>(number >> (8 * i)));
  }
  return ExtendCrc32c(ExtendCrc32c(Crc32c{digest}, head), command).value;
}

mlog::Result Shard::ApplyMove(const mlog::Command& command, uint64_t now_ms) {
  switch (command.op_case()) {
    case mlog::Command::kReceiveShard:
      return Receive(command.receive_shard(), now_ms);
    case mlog::Command::kReplayCommands:
      return Replay(command.replay_commands(), now_ms);
    case mlog::Command::kInstallShard:
      return InstallReceived(command.install_shard());
    case mlog::Command::kFreezeShard: {
      if (move_.version.value() != command.freeze_shard().version()) return NotOnItsWay();
      if (state_ == mlog::SHARD_STATE_LEAVING) state_ = mlog::SHARD_STATE_FROZEN;
      return state_ == mlog::SHARD_STATE_FROZEN ? mlog::Result() : NotOnItsWay();
    }
    case mlog::Command::kReleaseShard:
      return ReleaseFrozen(command.release_shard());
    case mlog::Command::kKeepShard:
      return Keep(command.keep_shard());
    case mlog::Command::kFinishShard:
      if (state_ == mlog::SHARD_STATE_OWNED &&
          move_.version.value() == command.finish_shard().version()) {
        move_ = {};
      }
      return {};
    default:
      return Refusal(v1::REASON_INVALID_ARGUMENT, "not a command about a shard's way");
  }
}

// What is kept stays until a whole image is there in its place: the other group has the shard then.
void Shard::ForgetReceived() {
  if (!move_.kept) return Empty();
  received_ = ObjectTable(database_, TableKind::kReceived);
  reading_.reset();
  move_.received_bytes = 0;
}

uint32_t Shard::NothingDigest(ShardId id, ConfigVersion version) {
  return ExtendDigest(id.value(), version.value(), "nothing");
}

mlog::Result Shard::Receive(const mlog::Command::ReceiveShard& op, uint64_t now_ms) {
  if (state_ != mlog::SHARD_STATE_INCOMING || move_.version.value() != op.version()) {
    return NotOnItsWay();
  }
  if (op.offset_bytes() == 0) ForgetReceived();
  if (move_.received_all || op.offset_bytes() != move_.received_bytes ||
      op.data().size() > kImageBytesMax - move_.received_bytes) {
    return DoesNotFollow();
  }
  if (reading_ == nullptr) {
    reading_ = std::make_shared<Reading>(id_, shard_count_, database_);
    received_.Scan("", "", [this](const ObjectRecord& piece) {  // from a snapshot
      reading_->Add(piece.inline_data());
      return true;
    });
  }
  reading_->Add(op.data());
  if (!op.data().empty()) AppendReceived(received_, op.data());
  move_.received_bytes += op.data().size();
  return op.last() ? ReadReceived(op, now_ms) : mlog::Result();
}

mlog::Result Shard::ReadReceived(const mlog::Command::ReceiveShard& op, uint64_t now_ms) {
  const std::shared_ptr<Reading> reading = std::move(reading_);
  const uint64_t received_bytes = move_.received_bytes;
  ForgetReceived();
  if (reading->crc().value != op.crc32c()) {
    return Refusal(v1::REASON_CHECKSUM_MISMATCH, "the shard's image does not fit its checksum");
  }
  absl::StatusOr<Imported> read = std::move(*reading).Finish(now_ms);
  if (!read.ok()) return Refusal(v1::REASON_CHECKSUM_MISMATCH, read.status().message());
  Shard& from = read->shard;
  from.observer_ = observer_;
  from.state_ = state_;
  from.acquired_version_ = acquired_version_;
  from.move_ = {.peer = move_.peer,
                .version = move_.version,
                .received_bytes = received_bytes,
                .received_all = true};
  from.digest_ = op.crc32c();
  from.time_offset_ms_ = static_cast<int64_t>(now_ms - read->stamp.group_time_ms);
  const bool uses_clock = from.retained_until_clock_ms_ != 0 || from.lock_clock_offset_ms_ != 0 ||
                          !from.deleted_.states().empty() ||
                          !from.stored_events_.states().empty() ||
                          !from.clock_periods_.periods().empty();
  if (uses_clock) from.lock_clock_offset_ms_ -= from.time_offset_ms_;
  *this = std::move(from);
  return {};
}

// The sender's clock may be ahead of what its image said, and never ahead of ours here.
mlog::Result Shard::Replay(const mlog::Command::ReplayCommands& op, uint64_t now_ms) {
  if (state_ != mlog::SHARD_STATE_INCOMING || move_.version.value() != op.version()) {
    return NotOnItsWay();
  }
  if (!move_.received_all || op.first() != move_.replayed) return DoesNotFollow();
  ChunkObserver* const observer = std::exchange(observer_, nullptr);  // nobody sees to it yet
  for (const mlog::Command::ReplayCommands::Applied& applied : op.applied()) {
    mlog::Command command;
    if (command.ParseFromString(applied.command())) {
      const uint64_t shifted_ms = Shift(applied.now_ms(), time_offset_ms_);
      ApplyAnyway(command, std::min(shifted_ms, now_ms), shifted_ms);
    }
    digest_ = ExtendDigest(digest_, applied.now_ms(), applied.command());
    ++move_.replayed;
  }
  observer_ = observer;
  return {};
}

mlog::Result Shard::InstallReceived(const mlog::Command::InstallShard& op) {
  if (state_ == mlog::SHARD_STATE_OWNED && acquired_version_.value() == op.version()) return {};
  if (state_ != mlog::SHARD_STATE_INCOMING || move_.version.value() != op.version()) {
    return NotOnItsWay();
  }
  if (!move_.received_all || move_.replayed != op.replayed() || digest_ != op.digest()) {
    return DoesNotFollow();
  }
  state_ = mlog::SHARD_STATE_OWNED;
  acquired_version_ = move_.version;
  digest_ = 0;
  time_offset_ms_ = 0;
  move_ = {.peer = move_.peer, .version = move_.version};
  return {};
}

// Whoever says so once more, after the answer was lost, finds another state or none.
mlog::Result Shard::ReleaseFrozen(const mlog::Command::ReleaseShard& op) {
  const bool moving = move_.version.value() == op.version();
  if (moving && state_ == mlog::SHARD_STATE_LEAVING) return NotOnItsWay();  // never handed over
  if (moving && state_ == mlog::SHARD_STATE_FROZEN) {
    Empty();
    state_ = mlog::SHARD_STATE_NONE;
    move_ = {};
  }
  return {};
}

mlog::Result Shard::Keep(const mlog::Command::KeepShard& op) {
  if (!move_.kept || move_.version.value() != op.version()) return NotOnItsWay();
  ForgetReceived();
  state_ = mlog::SHARD_STATE_OWNED;
  acquired_version_ = move_.version;
  return {};
}

void Shard::ShiftTimes(mlog::ImageRecord& record, int64_t offset_ms) {
  if (record.has_doomed() && record.doomed().undo() != mlog::Doomed::UNDO_RETAINED) {
    record.mutable_doomed()->set_due_ms(Shift(record.doomed().due_ms(), offset_ms));
  } else if (record.has_draft()) {
    record.mutable_draft()->set_renewed_ms(Shift(record.draft().renewed_ms(), offset_ms));
  } else if (record.has_session()) {
    record.mutable_session()->set_last_used_ms(Shift(record.session().last_used_ms(), offset_ms));
  }
}

}  // namespace ballast::master
