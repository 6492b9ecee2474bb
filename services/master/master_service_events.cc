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
    ReadEventBacklog(machine_, *response);
    if (request->exact()) response->set_shards(ListedShards(machine_));
    return absl::OkStatus();
  };
  return request->exact() ? ReadAsLeader(context, absl::OkStatus(), read)
                          : AskLeader(context, absl::OkStatus(), read);
}

grpc::ServerUnaryReactor* MasterService::FetchEvents(Context* context,
                                                     const v1::FetchEventsRequest* request,
                                                     v1::FetchEventsResponse* response) {
  return AskLeader(context, absl::OkStatus(), [this, request, response] {
    if (request->has_watch())
      return leader().change_feed.Fetch(*request, clock_.SteadyNow(), *response);
    ReadEvents(machine_, request->target(), *response);
    if (request->caller() == 0) return absl::OkStatus();
    if (response->events().empty()) {
      event_reservations_.Release(request->target(), request->caller());
    } else if (!event_reservations_.Reserve(request->target(), request->caller(),
                                            clock_.SteadyNow())) {
      response->Clear();
    }
    return absl::OkStatus();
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

}  // namespace ballast::master
