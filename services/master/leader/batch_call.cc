// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/batch_call.h"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "common/base/check.h"
#include "common/types/limits.h"
#include "services/master/leader/object_reads.h"
#include "services/master/leader/propose_all.h"
#include "services/master/leader/replica_check.h"
#include "services/master/leader/write_replies.h"
#include "services/master/metadata/encryption_rules.h"
#include "services/master/metadata/requests.h"

namespace ballast::master {
namespace {

using Operation = v1::BatchRequest::Operation;
using Outcome = v1::BatchResponse::Outcome;

// The object that an operation reads or changes. None for the steps before a commit: no read sees
// them.
std::optional<absl::string_view> ObjectOf(const Operation& operation) {
  switch (operation.op_case()) {
    case Operation::kPutInline:
      return operation.put_inline().key();
    case Operation::kDeleteObject:
      return operation.delete_object().key();
    case Operation::kCommitObject:
      return operation.commit_object().key();
    case Operation::kSetReplication:
      return operation.set_replication().key();
    case Operation::kGetObject:
      return operation.get_object().key();
    case Operation::kStatObject:
      return operation.stat_object().key();
    case Operation::kBeginWrite:
    case Operation::kSealChunks:
    case Operation::OP_NOT_SET:
      break;
  }
  return std::nullopt;
}

bool IsRead(const Operation& operation) {
  return operation.has_get_object() || operation.has_stat_object();
}

void SetStatus(const absl::Status& status, Outcome& outcome) {
  outcome.set_code(static_cast<uint32_t>(status.code()));
  if (status.ok()) return;
  outcome.set_text(std::string(status.message()));
  if (const auto detail = DetailOf(status)) *outcome.mutable_error() = *detail;
}

class BatchCall : public std::enable_shared_from_this<BatchCall> {
 public:
  BatchCall(const BatchTools& tools, const v1::BatchRequest& request,
            std::vector<mlog::Command> commands, v1::BatchResponse& response,
            absl::AnyInvocable<void()> done)
      : tools_(tools),
        request_(request),
        commands_(std::move(commands)),
        response_(response),
        done_(std::move(done)),
        reply_bytes_(BegunBytesMax(request)) {
    for (int i = 0; i < request.operations_size(); ++i) response.add_outcomes();
  }

  void NextRound() {
    if (begin_ == request_.operations_size()) {
      done_();
      return;
    }
    end_ = EndOfRound();
    bool reads = false;
    for (int i = begin_; i < end_; ++i) reads |= IsRead(request_.operations(i));
    if (!reads) {
      Mutate();
      return;
    }
    ReplicatedLog* log = tools_.proposer->log();
    if (log == nullptr) {
      GiveUp(NotReadyError("the master is stopping", absl::Milliseconds(100)));
      return;
    }
    log->ReadBarrier([self = shared_from_this()](absl::Status barrier) {
      if (!barrier.ok()) {
        self->GiveUp(barrier);
        return;
      }
      self->Read();
      self->Mutate();
    });
  }

 private:
  // What this round and the later ones were to do has not been done, and will not be.
  void GiveUp(const absl::Status& why) {
    for (int i = begin_; i < request_.operations_size(); ++i) {
      SetStatus(why, *response_.mutable_outcomes(i));
    }
    done_();
  }

  int EndOfRound() const {
    std::set<absl::string_view> read;
    std::set<absl::string_view> written;
    int end = begin_;
    for (; end < request_.operations_size(); ++end) {
      const Operation& operation = request_.operations(end);
      const std::optional<absl::string_view> object = ObjectOf(operation);
      if (!object.has_value()) continue;
      const bool reads = IsRead(operation);
      if ((reads ? written : read).contains(*object)) break;
      (reads ? read : written).insert(*object);
    }
    return end;
  }

  void Read() {
    for (int i = begin_; i < end_; ++i) {
      const Operation& operation = request_.operations(i);
      if (!IsRead(operation)) continue;
      Outcome& outcome = *response_.mutable_outcomes(i);
      if (reply_bytes_ > kReplyBytesTarget) {
        SetStatus(MakeError(v1::REASON_OVERLOADED, "the batch's reply is full: get this one anew"),
                  outcome);
        continue;
      }
      const absl::Status status =
          operation.has_stat_object()
              ? ReadInfo(*tools_.machine, operation.stat_object(), *outcome.mutable_stat_object())
              : ReadObject(*tools_.machine, *tools_.view, operation.get_object(),
                           *outcome.mutable_get_object());
      if (!status.ok()) outcome.clear_reply();
      SetStatus(status, outcome);
      reply_bytes_ += outcome.ByteSizeLong();
    }
  }

  // Servers first, as in the unary call: a write that cannot succeed now leaves no draft behind.
  // False if there are none; then the operation has its outcome.
  bool Place(int i) {
    const v1::BeginWriteRequest& request = request_.operations(i).begin_write();
    StripePlacements stripes;
    auto placements =
        PlaceFirstChunks(*tools_.machine, *tools_.view, request, commands_[i], stripes);
    if (!placements.ok()) {
      SetStatus(placements.status(), *response_.mutable_outcomes(i));
      return false;
    }
    begun_[i] = {*std::move(placements), ShardId(commands_[i].shard()),
                 static_cast<uint32_t>(commands_[i].begin_write().expiry_ms()), std::move(stripes)};
    return true;
  }

  // True if the operation has its outcome.
  bool BeginWithSpare(SpareDrafts* spares, int i) {
    if (spares == nullptr) return false;
    const auto begun = spares->TryBegin(request_.operations(i).begin_write(), commands_[i]);
    if (!begun.has_value()) return false;
    Tell(i, *begun);
    response_.mutable_outcomes(i)->mutable_begin_write()->set_spare(true);
    return true;
  }

  void Mutate() {
    SpareDrafts* const spares = tools_.spares();
    std::vector<mlog::Command> commands;
    std::vector<int> places;
    for (int i = begin_; i < end_; ++i) {
      if (IsRead(request_.operations(i))) continue;
      const auto shard = tools_.machine->Serving(ShardId(commands_[i].shard()));
      if (absl::Status allowed =
              shard.ok() ? CheckEncryptsBeforeLogging(**shard, commands_[i]) : shard.status();
          !allowed.ok()) {
        SetStatus(allowed, *response_.mutable_outcomes(i));
        continue;
      }
      if (request_.operations(i).has_begin_write() && (!Place(i) || BeginWithSpare(spares, i))) {
        continue;
      }
      FollowBucket(tools_.view->policy(), commands_[i]);
      if (absl::Status there = CheckReplicas(*tools_.machine, *tools_.view, commands_[i]);
          !there.ok()) {
        SetStatus(there, *response_.mutable_outcomes(i));
        continue;
      }
      if (spares != nullptr) spares->OnProposing(commands_[i]);
      commands.push_back(std::move(commands_[i]));
      places.push_back(i);
    }
    ProposeAll(
        *tools_.proposer, std::move(commands),
        [self = shared_from_this(), places = std::move(places)](const ProposedResults& results) {
          absl::Status failed;
          for (size_t i = 0; i < places.size(); ++i) {
            self->Tell(places[i], results[i]);
            failed.Update(results[i].status());
          }
          self->begin_ = self->end_;
          if (failed.ok()) {
            self->NextRound();
          } else {
            // Later operations on the same keys must not overtake these.
            self->GiveUp(NotReadyError("an earlier part of the batch did not get through",
                                       absl::ZeroDuration()));
          }
        });
  }

  void Tell(int place, const absl::StatusOr<mlog::Result>& proposed) {
    Outcome& outcome = *response_.mutable_outcomes(place);
    const absl::Status status = proposed.ok() ? ToStatus(*proposed) : proposed.status();
    SetStatus(status, outcome);
    if (!status.ok()) return;
    const mlog::Result& result = *proposed;
    switch (request_.operations(place).op_case()) {
      case Operation::kPutInline:
        FillStored(result, *outcome.mutable_put_inline());
        return;
      case Operation::kDeleteObject:
        FillDeleted(result, *outcome.mutable_delete_object());
        return;
      case Operation::kBeginWrite: {
        if (request_.operations(place).begin_write().no_placement()) {
          tools_.view->LeaveToCaller(DraftId(result.draft_id()));
        }
        Begun& begun = begun_.at(place);
        FillBegun(begun.shard, result, begun.expiry_ms, std::move(begun.placements),
                  *outcome.mutable_begin_write());
        outcome.mutable_begin_write()->set_compress(ShouldCompress(
            *tools_.machine, *tools_.view, request_.operations(place).begin_write().key()));
        AddStripes(begun.shard, result.fragments(), std::move(begun.stripes),
                   *outcome.mutable_begin_write()->mutable_chunks());
        return;
      }
      case Operation::kSealChunks:
        outcome.mutable_seal_chunks();
        return;
      case Operation::kCommitObject:
        FillCommitted(result, *outcome.mutable_commit_object());
        return;
      case Operation::kSetReplication:
        outcome.mutable_set_replication();
        return;
      case Operation::kGetObject:
      case Operation::kStatObject:
      case Operation::OP_NOT_SET:
        CHECK(false) << "no mutation";
    }
  }

  // A begin_write whose servers are chosen and whose command is proposed.
  struct Begun {
    std::vector<Placement> placements;
    ShardId shard;
    uint32_t expiry_ms = 0;
    StripePlacements stripes;
  };

  const BatchTools tools_;
  const v1::BatchRequest& request_;
  std::vector<mlog::Command> commands_;
  v1::BatchResponse& response_;
  absl::AnyInvocable<void()> done_;
  int begin_ = 0;  // the round: operations [begin_, end_)
  int end_ = 0;
  std::map<int, Begun> begun_;  // by place
  size_t reply_bytes_;          // of reads so far, and what all begin_write may take
};

}  // namespace

void RunBatch(const BatchTools& tools, const v1::BatchRequest& request,
              std::vector<mlog::Command> commands, v1::BatchResponse& response,
              absl::AnyInvocable<void()> done) {
  CHECK_EQ(commands.size(), static_cast<size_t>(request.operations_size()));
  std::make_shared<BatchCall>(tools, request, std::move(commands), response, std::move(done))
      ->NextRound();
}

}  // namespace ballast::master
