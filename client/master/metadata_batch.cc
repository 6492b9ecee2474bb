// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <ranges>
#include <utility>

#include "client/master/master_api.h"
#include "client/master/metadata_client.h"
#include "client/outcome.h"
#include "common/types/error.h"

namespace ballast::client {
namespace {

using Operation = v1::BatchRequest::Operation;
using Outcome = v1::BatchResponse::Outcome;

// The key that says where an operation belongs; null if its draft's id does.
const std::string* KeyOf(const Operation& operation) {
  switch (operation.op_case()) {
    case Operation::kPutInline:
      return &operation.put_inline().key();
    case Operation::kDeleteObject:
      return &operation.delete_object().key();
    case Operation::kBeginWrite:
      return &operation.begin_write().key();
    case Operation::kCommitObject:
      return &operation.commit_object().key();
    case Operation::kSetReplication:
      return &operation.set_replication().key();
    case Operation::kSealChunks:
      return nullptr;
    case Operation::kStatObject:
      return &operation.stat_object().key();
    case Operation::kGetObject:
    case Operation::OP_NOT_SET:
      break;
  }
  return &operation.get_object().key();
}

// Null for reads.
v1::RequestId* RequestOf(Operation& operation) {
  switch (operation.op_case()) {
    case Operation::kPutInline:
      return operation.mutable_put_inline()->mutable_request();
    case Operation::kDeleteObject:
      return operation.mutable_delete_object()->mutable_request();
    case Operation::kBeginWrite:
      return operation.mutable_begin_write()->mutable_request();
    case Operation::kSealChunks:
      return operation.mutable_seal_chunks()->mutable_request();
    case Operation::kCommitObject:
      return operation.mutable_commit_object()->mutable_request();
    case Operation::kSetReplication:
      return operation.mutable_set_replication()->mutable_request();
    case Operation::kGetObject:
    case Operation::kStatObject:
    case Operation::OP_NOT_SET:
      break;
  }
  return nullptr;
}

// Null for operations that have none.
v1::Precondition* PreconditionOf(Operation& operation) {
  if (operation.has_put_inline()) return operation.mutable_put_inline()->mutable_precondition();
  if (operation.has_delete_object())
    return operation.mutable_delete_object()->mutable_precondition();
  return operation.has_commit_object() ? operation.mutable_commit_object()->mutable_precondition()
                                       : nullptr;
}

}  // namespace

struct MetadataClient::BatchState {
  struct Item {
    Operation operation;
    ShardId shard;
    bool has_request = false;  // its identity is drawn
    bool maybe_applied = false;
    bool done = false;
    absl::StatusOr<Outcome> result = absl::UnknownError("not tried");
  };
  std::vector<Item> items;
  int rounds = 0;

  void Finish(Item& item, absl::StatusOr<Outcome> result, RequestIdentity& identity) {
    if (item.has_request) {
      identity.Finish(*RequestOf(item.operation));
    }
    item.result = std::move(result);
    item.done = true;
  }
};

std::vector<absl::StatusOr<Outcome>> MetadataClient::Batch(std::vector<Operation> operations,
                                                           const CallControl& control) {
  BatchState state;
  for (Operation& operation : operations) {
    BatchState::Item& item = state.items.emplace_back();
    item.operation = std::move(operation);
    const std::string* const key = KeyOf(item.operation);
    const absl::StatusOr<ShardId> shard =
        key != nullptr ? ShardOfKey(*key)
                       : ShardOf(DraftId(item.operation.seal_chunks().draft_id()));
    if (shard.ok()) {
      item.shard = *shard;
    } else {
      item.result = shard.status();
      item.done = true;
    }
  }

  RetryLoop loop(env_, control.limits.value_or(limits_), control.cancel);
  absl::Status status = RunBatchRound(state, control);
  while (!status.ok() && loop.Again(status)) {
    ++state.rounds;
    status = RunBatchRound(state, control);
  }

  for (BatchState::Item& item : state.items) {
    if (!item.done) {
      state.Finish(item,
                   item.maybe_applied ? OutcomeUnknown(status.message()) : loop.Explain(status),
                   identity_);
    }
  }
  ResolveInherited(state, control);
  std::vector<absl::StatusOr<Outcome>> results;
  results.reserve(state.items.size());
  for (BatchState::Item& item : state.items) results.push_back(std::move(item.result));
  return results;
}

void MetadataClient::ResolveInherited(BatchState& state, const CallControl& control) {
  std::vector<BatchState::Item*> refused;
  std::vector<Operation> lookups;
  for (BatchState::Item& item : state.items) {
    Operation& operation = item.operation;
    if (!IsInherited(item.result.status()) || operation.has_set_replication()) continue;
    const InheritedRead read(*KeyOf(operation), item.result.status());
    Operation lookup;
    if (const v1::Precondition* const precondition = PreconditionOf(operation)) {
      if (precondition->has_inherits()) continue;
      lookup.mutable_stat_object()->set_key(*KeyOf(operation));
      lookup.mutable_stat_object()->set_version_id(0);
    } else if (operation.has_stat_object()) {
      *lookup.mutable_stat_object() = read.ToParent(operation.stat_object());
    } else {
      *lookup.mutable_get_object() = read.ToParent(operation.get_object());
    }
    refused.push_back(&item);
    lookups.push_back(std::move(lookup));
  }
  if (refused.empty()) return;

  std::vector<BatchState::Item*> repeated;
  std::vector<Operation> mutations;
  std::vector<absl::StatusOr<Outcome>> lookup_results = Batch(std::move(lookups), control);
  for (auto [item, found] : std::views::zip(refused, lookup_results)) {
    v1::Precondition* const precondition = PreconditionOf(item->operation);
    if (precondition != nullptr &&
        (found.ok() || ReasonOf(found.status()) == v1::REASON_OBJECT_NOT_FOUND)) {
      precondition->set_inherits(found.ok());
      repeated.push_back(item);
      mutations.push_back(item->operation);
      continue;
    }
    if (found.ok()) {
      InheritedRead(*KeyOf(item->operation), item->result.status())
          .FromParent(found->has_stat_object() ? *found->mutable_stat_object()->mutable_object()
                                               : *found->mutable_get_object()->mutable_object());
    }
    item->result = std::move(found);
  }
  if (repeated.empty()) return;
  std::vector<absl::StatusOr<Outcome>> results = Batch(std::move(mutations), control);
  for (auto [item, result] : std::views::zip(repeated, results)) item->result = std::move(result);
}

// One call for every group with pending operations. OK when none is left; otherwise an error that
// tells the retry policy how long to wait.
absl::Status MetadataClient::RunBatchRound(BatchState& state, const CallControl& control) {
  absl::Status worst;
  std::map<GroupId, std::vector<size_t>> by_group;
  for (size_t i = 0; i < state.items.size(); ++i) {
    BatchState::Item& item = state.items[i];
    if (item.done) {
      continue;
    }
    const auto route = routing_.Find(Target(item.shard));
    if (!route.ok()) {
      if (OutcomeOf(route.status()) == TryOutcome::kFinal) {
        state.Finish(item,
                     item.maybe_applied ? OutcomeUnknown(route.status().message()) : route.status(),
                     identity_);
      } else {
        worst = route.status();
      }
      continue;
    }
    if (v1::RequestId* request = RequestOf(item.operation);
        request != nullptr && !item.has_request) {
      auto drawn = BeginRequest(item.shard, control);
      if (!drawn.ok()) {
        // Opening the session has been retried as long as the limits allow.
        state.Finish(item, drawn.status(), identity_);
        continue;
      }
      *request = *std::move(drawn);
      item.has_request = true;
    }
    by_group[route->group].push_back(i);
  }
  for (const auto& [group, indexes] : by_group) {
    for (size_t begin = 0; begin < indexes.size();) {
      std::vector<size_t> some;
      BatchSize size;
      while (begin < indexes.size() && size.TryAdd(state.items[indexes[begin]].operation)) {
        some.push_back(indexes[begin++]);
      }
      const absl::Status status = CallBatch(state, some, group, control);
      if (!status.ok()) {
        worst = status;
      }
    }
  }
  return worst;
}

absl::Status MetadataClient::CallBatch(BatchState& state, const std::vector<size_t>& indexes,
                                       GroupId group, const CallControl& control) {
  absl::StatusOr<Route> found = routing_.Find(Target(group));
  if (!found.ok()) {
    return GroupLeft(found.status());
  }
  Route& route = *found;
  v1::BatchRequest request;
  route.shard = state.items[indexes.front()].shard;
  for (const size_t i : indexes) {
    *request.add_operations() = state.items[i].operation;
    if (state.items[i].shard != route.shard) {
      route.shard.reset();
    }
  }
  v1::BatchResponse response;
  const SteadyTime begin = env_.pacer.Now();
  absl::Status status = api_.Call(
      route.address, CallContext{Patience(route, state.rounds), control.cancel, !route.alone},
      request, &response);
  if (status.ok() && response.outcomes_size() != static_cast<int>(indexes.size())) {
    status = absl::InternalError("the master answered another number of operations");
  }
  if (!status.ok()) {
    LearnFrom(route, status);
    const TryOutcome outcome = OutcomeOf(status);
    for (const size_t i : indexes) {
      BatchState::Item& item = state.items[i];
      item.maybe_applied |= item.has_request && outcome == TryOutcome::kUnknown;
      if (outcome == TryOutcome::kFinal) {
        // The call was refused as a whole: no answer to what earlier tries may have done.
        state.Finish(item, item.maybe_applied ? OutcomeUnknown(status.message()) : status,
                     identity_);
      }
    }
    return outcome == TryOutcome::kFinal ? absl::OkStatus() : status;
  }

  env_.pace.OnSuccess(begin, env_.pacer.Now());
  absl::Status worst;
  for (size_t n = 0; n < indexes.size(); ++n) {
    BatchState::Item& item = state.items[indexes[n]];
    const absl::Status one = StatusOf(response.outcomes(static_cast<int>(n)));
    if (one.ok()) {
      state.Finish(item, response.outcomes(static_cast<int>(n)), identity_);
      continue;
    }
    if (ReasonOf(one) == v1::REASON_SESSION_EXPIRED && !item.maybe_applied) {
      // Nothing was in doubt: the next round draws an identity in a new session.
      identity_.Expire(SessionId(RequestOf(item.operation)->session_id()));
      item.has_request = false;
      worst = MakeError(v1::REASON_NOT_READY, one.message());
      continue;
    }
    const bool refused_seal =
        item.operation.has_seal_chunks() && IsRefusedSeal(item.operation.seal_chunks(), one);
    switch (refused_seal ? TryOutcome::kFinal : OutcomeOf(one)) {
      case TryOutcome::kFinal:
        state.Finish(
            item,
            AnswersTheRequest(one) || !item.maybe_applied ? one : OutcomeUnknown(one.message()),
            identity_);
        break;
      case TryOutcome::kUnknown:
        item.maybe_applied |= item.has_request;
        [[fallthrough]];
      default:
        route.shard = item.shard;
        LearnFrom(route, one);
        worst = one;
    }
  }
  return worst;
}

}  // namespace ballast::client
