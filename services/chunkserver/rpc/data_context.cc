// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/rpc/data_context.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "common/env/clock.h"
#include "common/types/error.h"

namespace ballast::chunkserver {

bool DataContext::TryEnter(Caller caller) {
  std::shared_ptr<ClientStream> stalled;
  while (true) {
    {
      absl::MutexLock lock(&mu_);
      size_t& calls = caller == Caller::kClient ? streams_ : others_;
      if (draining_) {
        return false;
      }
      if (caller == Caller::kBulk) {  // limited by the number of connections
        ++bulk_;
        return true;
      }
      if (calls < Most(caller)) {
        ++calls;
        return true;
      }
      if (added_.erase(stalled.get()) > 0) {  // else it has ended, or another call has its place
        ++given_up_;
        break;
      }
      // Streams end at once unless the disk hangs; then there must not be more and more of them.
      if (caller != Caller::kClient || given_up_ >= options.streams_max) {
        return false;
      }
    }
    stalled = FindStalled();
    if (stalled == nullptr) {
      return false;
    }
  }
  stalled->GiveUp(MakeError(
      v1::REASON_OVERLOADED,
      absl::StrCat("the client stalled for more than ", absl::FormatDuration(options.stall_max),
                   ", and its slot was needed for other calls")));
  return true;
}

absl::Status DataContext::Enter(Caller caller, absl::Duration timeout) {
  if (timeout > options.deadline_max) {
    return InvalidArgument(absl::StrCat("the call needs a deadline within ",
                                        absl::FormatDuration(options.deadline_max)));
  }
  if (TryEnter(caller)) return absl::OkStatus();
  return draining() ? NotReadyError("the chunk server is stopping", absl::Seconds(1))
                    : MakeError(v1::REASON_OVERLOADED,
                                absl::StrCat("more than ", Most(caller), " concurrent calls"));
}

void DataContext::OnServed(ForegroundMonitor::Kind kind, SteadyTime begin) const {
  if (options.traffic != nullptr) options.traffic->OnServed(kind, RealClock().SteadyNow() - begin);
}

std::shared_ptr<ClientStream> DataContext::FindStalled() {
  std::vector<std::shared_ptr<ClientStream>> streams;
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [raw, stream] : added_) {
      streams.push_back(stream.lock());
    }
  }
  std::shared_ptr<ClientStream> stalled;
  SteadyTime since = RealClock().SteadyNow() - options.stall_max;
  for (const std::shared_ptr<ClientStream>& stream : streams) {
    const auto waits = stream == nullptr ? std::nullopt : stream->WaitsForClientSince();
    if (waits.has_value() && *waits <= since) {
      since = *waits;
      stalled = stream;
    }
  }
  return stalled;
}

void DataContext::Add(const std::shared_ptr<ClientStream>& stream) {
  absl::MutexLock lock(&mu_);
  added_.emplace(stream.get(), stream);
}

void DataContext::Leave(Caller caller, ClientStream* stream) {
  absl::MutexLock lock(&mu_);
  if (caller == Caller::kOther) {
    --others_;
  } else if (caller == Caller::kBulk) {
    --bulk_;
  } else {
    --(stream == nullptr || added_.erase(stream) > 0 ? streams_ : given_up_);
  }
}

}  // namespace ballast::chunkserver
