// SPDX-License-Identifier: Apache-2.0
#include <utility>

#include "services/master/leader/object_reads.h"
#include "services/master/leader/propose_all.h"
#include "services/master/master_service_calls.h"
#include "services/master/metadata/event_calls.h"

// The queues of bucket notifications. Endpoints poll the two reads, so by default these skip the read
// barrier: a stale response can only delay or repeat an event.

namespace ballast::master {

grpc::ServerUnaryReactor* MasterService::GetEventBacklog(Context* context,
                                                         const v1::GetEventBacklogRequest* request,
                                                         v1::GetEventBacklogResponse* response) {
  const auto read = [this, request, response] {
    ReadEventBacklog(machine_, *response, proposer_.event_limit_bytes(), proposer_.NowMs());
    if (request->exact()) response->set_shards(ListedShards(machine_));
    return absl::OkStatus();
  };
  return request->exact() ? ReadAsLeader(context, absl::OkStatus(), read)
                          : AskLeader(context, absl::OkStatus(), read);
}

grpc::ServerUnaryReactor* MasterService::FetchEvents(Context* context,
                                                     const v1::FetchEventsRequest* request,
                                                     v1::FetchEventsResponse* response) {
  if (request->has_watch()) {
    return AskLeader(context, absl::OkStatus(), [this, request, response] {
      return leader().change_feed.Fetch(*request, clock_.SteadyNow(), *response);
    });
  }
  const auto read = [this, request, response](UnaryAnswer answer) {
    // Again, since the reservation counts from the response.
    if (event_reservations_.Reserve(*request, clock_.SteadyNow())) {
      ReadEvents(machine_, *request, proposer_.NowMs(), *response);
    }
    response->set_records_failures(true);  // endpoints of 1.1 read it
    if (response->events().empty()) event_reservations_.Release(*request);
    answer.Finish(absl::OkStatus());
  };
  return AsLeader(context, absl::OkStatus(), [this, request, read](UnaryAnswer answer) {
    if (request->releases()) event_reservations_.Release(*request);
    if (request->releases() || !event_reservations_.Reserve(*request, clock_.SteadyNow())) {
      return answer.Finish(absl::OkStatus());
    }
    AfterPrefetch(PlanEventPrefetch(machine_, *request, proposer_.NowMs()), std::move(answer),
                  read);
  });
}

grpc::ServerUnaryReactor* MasterService::AcknowledgeEvents(
    Context* context, const v1::AcknowledgeEventsRequest* request,
    v1::AcknowledgeEventsResponse* /*response*/) {
  return AsLeader(context, CheckAcknowledgement(*request), [this, request](UnaryAnswer answer) {
    ProposeAll(proposer_, PlanAcknowledgement(machine_, *request),
               [this, answer = std::move(answer)](const ProposedResults& results) mutable {
                 for (const absl::StatusOr<mlog::Result>& result : results) {
                   if (!result.ok()) return answer.Finish(rpcs_.WithHint(result.status()));
                 }
                 answer.Finish(absl::OkStatus());
               });
  });
}

grpc::ServerUnaryReactor* MasterService::AddEvents(Context* context,
                                                   const v1::AddEventsRequest* request,
                                                   v1::AddEventsResponse* response) {
  return AsLeader(context, CheckAddition(*request), [this, request, response](UnaryAnswer answer) {
    EventAddition plan = PlanAddition(machine_, *request);
    ProposeAll(proposer_, std::move(plan.commands),
               [this, response, indexes = std::move(plan.indexes),
                answer = std::move(answer)](const ProposedResults& results) mutable {
                 absl::Status failure;
                 for (size_t i = 0; i < results.size(); ++i) {
                   failure.Update(results[i].status());
                   if (!results[i].ok() || results[i]->code() != 0) continue;
                   response->mutable_added()->Add(indexes[i].begin(), indexes[i].end());
                 }
                 const bool fails = response->added().empty() && !failure.ok();
                 answer.Finish(fails ? rpcs_.WithHint(failure) : absl::OkStatus());
               });
  });
}

}  // namespace ballast::master
