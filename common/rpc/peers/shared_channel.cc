// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/peers/shared_channel.h"

#include <cstdint>
#include <map>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/env/clock.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/trust/process_security.h"

namespace ballast {

std::shared_ptr<grpc::Channel> SharedChannel(const std::string& address) {
  struct Known {
    std::weak_ptr<grpc::Channel> channel;
    SteadyTime dialed;
  };
  struct Channels {
    absl::Mutex mu;
    std::map<std::pair<uint64_t, std::string>, Known> by_generation ABSL_GUARDED_BY(mu);
  };
  static auto* const kAll = new Channels;
  absl::MutexLock lock(&kAll->mu);
  std::erase_if(kAll->by_generation,
                [](const auto& entry) { return entry.second.channel.expired(); });
  Known& known = kAll->by_generation[{DialGeneration(), address}];
  std::shared_ptr<grpc::Channel> channel = known.channel.lock();
  if (channel == nullptr || NeedsNewLookup(*channel, address, known.dialed)) {
    channel = MakeChannel(address);
    known = {channel, RealClock().SteadyNow()};
  }
  return channel;
}

}  // namespace ballast
