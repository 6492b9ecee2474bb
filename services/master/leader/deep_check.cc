// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/deep_check.h"

#include <iterator>

#include "common/types/error.h"
#include "services/master/leader/leader.h"

namespace ballast::master {
namespace {

constexpr absl::Duration kTick = absl::Milliseconds(50);

CheckedReplica::Outcome OutcomeOf(const absl::Status& status) {
  if (status.ok()) {
    return CheckedReplica::Outcome::kSound;
  }
  switch (ReasonOf(status)) {
    case v1::REASON_CHUNK_NOT_FOUND:
      return CheckedReplica::Outcome::kMissing;
    case v1::REASON_CHECKSUM_MISMATCH:
      return CheckedReplica::Outcome::kDamaged;
    default:
      return CheckedReplica::Outcome::kUnanswered;
  }
}

}  // namespace

DeepCheck::DeepCheck(Leader& leader)
    : leader_(leader), step_(leader.executor(), [this] { Step(); }) {}

void DeepCheck::Run(std::vector<CheckedReplica> replicas, Done done) {
  auto call = std::make_unique<Call>();
  call->began = call->heard = leader_.Now();
  call->results = std::move(replicas);
  call->done = std::move(done);
  for (size_t i = 0; i < call->results.size(); ++i) {
    call->open.emplace(Key(call->results[i].server, call->results[i].handle), i);
  }
  calls_.push_back(std::move(call));
  step_.Soon();
}

void DeepCheck::OnChecked(ServerIndex server, ChunkHandle handle, const absl::Status& status,
                          bool of_parity) {
  for (const std::unique_ptr<Call>& call : calls_) {
    const auto open = call->open.find({server, handle});
    if (open != call->open.end() && call->results[open->second].of_parity == of_parity) {
      CheckedReplica& result = call->results[open->second];
      result.outcome = OutcomeOf(status);
      result.text = std::string(status.message());
      call->open.erase(open);
      call->heard = leader_.Now();
      step_.Soon();  // the report that tells the same comes with the answer
    }
  }
}

void DeepCheck::DropSilent(Call& call) {
  const SteadyTime now = leader_.Now();
  const bool late = now - call.heard >= kSilenceMax || now - call.began >= kTimeMax;
  for (auto it = call.open.begin(); it != call.open.end();) {
    const bool dead = leader_.fleet.liveness.state(it->first.first) == LivenessState::kDead;
    CheckedReplica& result = call.results[it->second];
    if (dead || late) {
      result.text = dead ? "its server is dead" : "its server gave no answer";
    }
    const bool moot = result.of_parity && leader_.scrub.CheckerOf(result.handle) != result.server;
    it = dead || late || moot ? call.open.erase(it) : std::next(it);
  }
}

void DeepCheck::Step() {
  std::vector<std::unique_ptr<Call>> ended;
  for (auto it = calls_.begin(); it != calls_.end();) {
    Call& call = **it;
    DropSilent(call);
    size_t parity_checks = 0;
    for (const auto& [key, place] : call.open) {
      if (!call.results[place].of_parity) {
        leader_.commands.Verify(key.first, key.second, kUnderWayMax);
      } else if (++parity_checks <= kUnderWayMax) {
        leader_.scrub.Check(key.second, v1::TRAFFIC_CLASS_REPAIR);
      }
    }
    if (call.open.empty()) {
      ended.push_back(std::move(*it));
      it = calls_.erase(it);
    } else {
      ++it;
    }
  }
  leader_.commands.Flush();
  if (!calls_.empty()) {
    step_.After(kTick);
  }
  for (const std::unique_ptr<Call>& call : ended) {
    call->done(std::move(call->results));
  }
}

}  // namespace ballast::master
