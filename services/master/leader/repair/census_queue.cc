// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/repair/census_queue.h"

#include <utility>

#include "common/types/error.h"
#include "services/master/leader/leader.h"

namespace ballast::master {
namespace {

constexpr size_t kCensusVisitsMax = 4096;

}  // namespace

void CensusQueue::Count(const v1::CountCopiesRequest& request, Done done) {
  if (calls_ == kCallsMax) {
    done(MakeError(v1::REASON_OVERLOADED, "too many status requests are waiting"));
    return;
  }
  std::set<ServerIndex> failed;
  for (const std::string& id : request.failed_server_ids()) {
    if (const auto* const server = leader_.fleet.directory().FindById(id)) {
      failed.insert(ServerIndex(server->server_index()));
    }
  }
  if (jobs_.empty()) StepSoon();
  // The running census may have passed objects that changed before this call.
  if (jobs_.size() < 2 || jobs_.back().census.failed() != failed ||
      jobs_.back().census.summary() != request.summary()) {
    jobs_.push_back({CopyCensus(std::move(failed), request.summary()), {}});
  }
  jobs_.back().callers.push_back(std::move(done));
  ++calls_;
}

void CensusQueue::StepSoon() {
  leader_.executor().Post(life_.Guard([this] { Step(); }));
}

void CensusQueue::Step() {
  store::BlockingRead pending;
  if (jobs_.front().census.Step(leader_.machine(), leader_.fleet, kCensusVisitsMax,
                                leader_.conversions.policy(), &pending)) {
    if (!pending) return StepSoon();
    return RunBlockingRead(leader_.read_pool(), leader_.executor(), std::move(pending),
                           life_.Guard([this] { Step(); }));
  }
  Job job = std::move(jobs_.front());
  jobs_.pop_front();
  calls_ -= job.callers.size();
  if (!jobs_.empty()) StepSoon();
  using Counts = absl::StatusOr<v1::CountCopiesResponse>;
  const absl::Status& damage = job.census.damage();
  const Counts counts = damage.ok() ? Counts(job.census.result()) : Counts(damage);
  for (Done& done : job.callers) done(counts);
}

}  // namespace ballast::master
