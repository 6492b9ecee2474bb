// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "common/env/executor.h"
#include "common/env/files/device_id.h"
#include "common/raft/membership.h"
#include "common/raft/replicated_log.h"
#include "common/rpc/server/direct_call.h"
#include "common/rpc/server/grpc_server.h"
#include "common/types/error.h"
#include "common/types/ids.h"

namespace ballast {

// What all RPCs of a service have in common whose state is a replicated log: calls of another
// cluster are refused, work runs on the log's executor, reads wait for a barrier, and NOT_LEADER
// says who leads.
//
// Guarantees: gRPC's threads never block; a call is finished exactly once, also when the log drops
// it.
// Concurrency: Start on gRPC's threads; everything else on `executor`.
// Ownership: `executor` must run until the gRPC server has shut down, and have ended before this is
// destroyed.
class LogRpcs {
 public:
  struct Facts {
    std::string service;  // for texts: "shardctl"
    std::string cluster_id;
    std::map<NodeId, std::string> addresses;  // of the voters, if the log does not keep them
    NodeId node = NodeId();                   // this one
    uint64_t device_id = 0;                   // of its directory
  };

  // `log`: the log in use now; null: none yet, or none any more.
  LogRpcs(Executor& executor, Facts facts, std::function<ReplicatedLog*()> log)
      : executor_(executor), facts_(std::move(facts)), log_(std::move(log)) {}

  const Facts& facts() const { return facts_; }
  Executor& executor() const { return executor_; }

  // Runs work(UnaryAnswer) on the executor, if the call is of this cluster and `checked` is OK;
  // answers why not otherwise. `if_dropped`: the answer if the work is never done.
  template <typename Work>
  grpc::ServerUnaryReactor* Start(grpc::CallbackServerContext* context, absl::Status checked,
                                  const absl::Status& if_dropped, Work work) const {
    UnaryAnswer answer(context, if_dropped);
    grpc::ServerUnaryReactor* const reactor = answer.reactor();
    if (reactor != nullptr) {  // a call within the process names no cluster
      if (absl::Status cluster = CheckClusterId(*context, facts_.cluster_id); !cluster.ok()) {
        checked = std::move(cluster);
      }
    }
    if (!checked.ok()) {
      answer.Finish(checked);
      return reactor;
    }
    executor_.Post([answer = std::move(answer), work = std::move(work)]() mutable {
      work(std::move(answer));
    });
    return reactor;
  }

  // The same for a call that needs no check, and is answered with NotServing if it is dropped.
  template <typename Work>
  grpc::ServerUnaryReactor* Start(grpc::CallbackServerContext* context, Work work) const {
    return Start(context, absl::OkStatus(), NotServing(), std::move(work));
  }

  // then(UnaryAnswer) runs when everything committed before has been applied, if this node leads.
  template <typename Then>
  void BehindBarrier(UnaryAnswer answer, Then then) const {
    ReplicatedLog* const log = log_();
    if (log == nullptr) {
      answer.Finish(NotServing());
      return;
    }
    log->ReadBarrier(
        [this, answer = std::move(answer), then = std::move(then)](absl::Status barrier) mutable {
          if (!barrier.ok() || log_() == nullptr) {
            answer.Finish(barrier.ok() ? NotServing() : WithHint(barrier));
            return;
          }
          then(std::move(answer));
        });
  }

  absl::Status NotServing() const {
    return NotReadyError(absl::StrCat(facts_.service, " is starting or stopping"),
                         absl::Milliseconds(50));
  }
  // host:port of the leader as far as this node knows, or empty.
  std::string LeaderAddress() const {
    const auto leader = log_() == nullptr ? std::nullopt : log_()->state().leader;
    if (const Membership* const current = membership()) {
      return current->AddressOf(leader.value_or(NodeId()));
    }
    const auto known = facts_.addresses.find(leader.value_or(NodeId()));
    return known == facts_.addresses.end() ? std::string() : known->second;
  }
  std::map<NodeId, std::string> VoterAddresses() const {
    return membership() != nullptr ? membership()->VoterAddresses() : facts_.addresses;
  }

  // How this member stands in its group: the fields that the status of every service has. False:
  // there is no log.
  template <typename Response>
  bool DescribeMember(Response& response) const {
    const ReplicatedLog* const log = log_();
    if (log == nullptr) {
      return false;
    }
    const ReplicatedLog::State state = log->state();
    response.set_node_id(facts_.node.value());
    response.set_is_leader(state.role == ReplicatedLog::Role::kLeader);
    response.set_leader_address(LeaderAddress());
    response.set_term(state.term.value());
    response.set_committed_index(state.committed.value());
    response.set_applied_index(state.applied.value());
    response.set_durable_index(state.durable.value());
    response.set_catching_up(!state.whole);
    response.set_wal_syncs(state.wal_syncs);
    response.set_feature_level(state.feature_level);
    response.set_feature_level_supported(kFeatureLevelSupported);
    const ReplicatedLog::Room room = log->room();
    response.set_trouble(std::string(room.growth.message()));
    response.set_disk_free_bytes(room.free_bytes);
    response.set_device_id(facts_.device_id);
    response.set_process_id(ProcessId());
    return true;
  }

  // With a hint to the leader, if the log said NOT_LEADER.
  absl::Status WithHint(const absl::Status& status) const {
    return ReasonOf(status) == v1::REASON_NOT_LEADER ? NotLeaderError(LeaderAddress()) : status;
  }

 private:
  const Membership* membership() const {
    return log_() == nullptr ? nullptr : log_()->membership();
  }

  Executor& executor_;
  const Facts facts_;
  const std::function<ReplicatedLog*()> log_;
};

}  // namespace ballast
