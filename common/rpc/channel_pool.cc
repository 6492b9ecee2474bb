// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/channel_pool.h"

#include <grpcpp/create_channel.h>

#include "absl/strings/str_cat.h"
#include "common/rpc/grpc_process.h"
#include "common/rpc/peers/address_lookups.h"
#include "common/rpc/peers/dialing.h"
#include "common/rpc/rpc_limits.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/trust/process_security.h"
#include "common/types/feature_level.h"
#include "common/types/limits.h"

namespace ballast {
namespace {

constexpr int kLookupIntervalMs = 1000;

}  // namespace

void SetUserAgent(grpc::ChannelArguments& args) {
  args.SetUserAgentPrefix(
      absl::StrCat("ballast/" BALLAST_VERSION " level/", kFeatureLevelSupported));
}

grpc::ChannelArguments ControlChannelArguments(absl::Duration silence_max) {
  PrepareGrpcProcess();
  CaptureGrpcLog();
  grpc::ChannelArguments args;
  SetUserAgent(args);
  args.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  args.SetMaxReceiveMessageSize(static_cast<int>(kMessageBytesMax));
  args.SetMaxSendMessageSize(static_cast<int>(kMessageBytesMax));
  const int third_ms = static_cast<int>(absl::ToInt64Milliseconds(silence_max / 3));
  SetKeepalive(args, 2 * third_ms, third_ms);
  args.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);  // see grpc_server.cc
  args.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);   // callers do that; gRPC would keep a copy of each call
  args.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // Servers come back within seconds; the default would wait up to two minutes.
  args.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  // No pause, in spite of its name: the time that one attempt to connect may take. On a busy
  // machine the handshake takes its time.
  args.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, 3000);
  args.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 1000);
  // A restarted container keeps its name and gets a new IP address; the default is 30 s.
  args.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, kLookupIntervalMs);
  return args;
}

std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address, absl::Duration silence_max) {
  return Dial(address, ControlChannelArguments(silence_max));
}

std::shared_ptr<grpc::Channel> RedialingChannel::Get() {
  absl::MutexLock lock(&mu_);
  const uint64_t generation = DialGeneration();
  if (std::exchange(dial_generation_, generation) != generation || channel_ == nullptr ||
      NeedsNewLookup(*channel_, address_, dialed_)) {
    channel_ = MakeChannel(address_, silence_max_);
    dialed_ = RealClock().SteadyNow();
  }
  // gRPC's own pause has a timer thread that RunWakeUps (grpc_process.cc) cannot reach.
  ConnectNow(*channel_);
  return channel_;
}

bool NeedsNewLookup(grpc::Channel& channel, absl::string_view address, SteadyTime dialed) {
  return channel.GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_TRANSIENT_FAILURE &&
         RealClock().SteadyNow() - dialed >= absl::Milliseconds(kLookupIntervalMs) &&
         !HasNumericHost(address);
}

void ConnectNow(grpc::Channel& channel) {
  if (channel.GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_TRANSIENT_FAILURE) {
    grpc::experimental::ChannelResetConnectionBackoff(&channel);
  }
}

std::shared_ptr<grpc::Channel> ChannelPool::Get(const std::string& address) {
  std::shared_ptr<grpc::Channel> channel = Find(address);
  ConnectNow(*channel);
  return channel;
}

std::shared_ptr<grpc::Channel> ChannelPool::Find(const std::string& address) {
  absl::MutexLock lock(&mu_);
  if (const uint64_t generation = DialGeneration(); generation != dial_generation_) {
    dial_generation_ = generation;
    channels_.clear();  // calls in flight own their channels
  }
  Entry& entry = channels_[address];
  entry.used = RealClock().SteadyNow();
  if (entry.channel == nullptr || NeedsNewLookup(*entry.channel, address, entry.dialed)) {
    entry.channel = dial_ ? dial_(address) : MakeChannel(address);
    entry.dialed = entry.used;
  }
  return entry.channel;
}

void ChannelPool::Close(const std::string& address) {
  absl::MutexLock lock(&mu_);
  channels_.erase(address);
}

void ChannelPool::CloseUnused(absl::Duration period) {
  const SteadyTime oldest = RealClock().SteadyNow() - period;
  absl::MutexLock lock(&mu_);
  std::erase_if(channels_, [oldest](const auto& entry) { return entry.second.used <= oldest; });
}

void PrepareContext(grpc::ClientContext& context, absl::string_view cluster_id,
                    absl::Duration timeout) {
  if (!cluster_id.empty()) {
    context.AddMetadata(kClusterIdMetadata, std::string(cluster_id));
  }
  if (timeout < absl::InfiniteDuration()) {
    context.set_deadline(GrpcDeadline(timeout));
  }
}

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
