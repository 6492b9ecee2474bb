// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpc/support/time.h>
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/support/channel_arguments.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/env/clock.h"

namespace ballast {

// Makes a channel to "host:port".
using Dialer = std::function<std::shared_ptr<grpc::Channel>(const std::string& address)>;

// One channel per address, with keepalive, for calls about metadata. Bulk bytes, heartbeats and
// Raft use connections of their own (bulk_channel.h and their modules). Thread-safe.
// The channels are replaced when the process's security setting changes and by NeedsNewLookup, so do not
// keep them.
class ChannelPool {
 public:
  ChannelPool() = default;
  // `dial` replaces MakeChannel, unless it is null.
  explicit ChannelPool(Dialer dial) : dial_(std::move(dial)) {}

  // The channel to "host:port", made at first use, for a call now; connecting happens in the background.
  std::shared_ptr<grpc::Channel> Get(const std::string& address);
  // Like Get, but does not end the pause after a failed connection.
  std::shared_ptr<grpc::Channel> Find(const std::string& address);

  // The next call gets a new channel. Calls in flight keep theirs.
  void Close(const std::string& address);
  // Closes the channels that nobody has asked for within `period`.
  void CloseUnused(absl::Duration period);

 private:
  struct Entry {
    std::shared_ptr<grpc::Channel> channel;
    SteadyTime dialed;
    SteadyTime used;
  };

  const Dialer dial_;
  absl::Mutex mu_;
  uint64_t dial_generation_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<std::string, Entry, std::less<>> channels_ ABSL_GUARDED_BY(mu_);
};

// How long a server may be silent, also when the connection itself asks, before all that waits for it
// fails.
inline constexpr absl::Duration kSilenceMax = absl::Seconds(15);

// A new channel of its own (not shared with the pool's connections). It keeps the security setting
// of this moment; see RedialingChannel.
std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address,
                                           absl::Duration silence_max = kSilenceMax);

// Begins the user agent with "ballast/VERSION level/N", so that a later release can refuse this one.
// Releases up to 1.1 and clients in other languages send no version.
void SetUserAgent(grpc::ChannelArguments& args);

// The arguments of MakeChannel, for a channel with other credentials. Prepares the process for gRPC.
grpc::ChannelArguments ControlChannelArguments(absl::Duration silence_max = kSilenceMax);

// A channel of its own that follows the process's security setting. Thread-safe.
class RedialingChannel {
 public:
  explicit RedialingChannel(std::string address, absl::Duration silence_max = kSilenceMax)
      : address_(std::move(address)), silence_max_(silence_max) {}

  // The channel for a call now.
  std::shared_ptr<grpc::Channel> Get();

 private:
  const std::string address_;
  const absl::Duration silence_max_;
  absl::Mutex mu_;
  uint64_t dial_generation_ ABSL_GUARDED_BY(mu_) = 0;
  std::shared_ptr<grpc::Channel> channel_ ABSL_GUARDED_BY(mu_);
  SteadyTime dialed_ ABSL_GUARDED_BY(mu_);
};

// Whether a kept channel to a host name is failing, and should be replaced. After a failed lookup, gRPC
// waits up to two minutes for the next, which neither an argument nor ConnectNow shortens.
bool NeedsNewLookup(grpc::Channel& channel, absl::string_view address, SteadyTime dialed);

// Ends the pause, of up to a second, that a channel makes after it could not connect: for callers who
// have reason to believe that the server is there, and pauses of their own.
void ConnectNow(grpc::Channel& channel);

// Sets what every call carries: the cluster id and, unless infinite, a deadline.
void PrepareContext(grpc::ClientContext& context, absl::string_view cluster_id,
                    absl::Duration timeout);

// Like MakeChannel, but all callers in the process get the same channel for as long as one of them
// keeps it and it needs no new lookup. For small messages: a node has about ten clients of the shard
// controllers. Thread-safe.
std::shared_ptr<grpc::Channel> SharedChannel(const std::string& address);

// Deadlines as gRPC takes them, by the steady clock: one made from the wall clock is wrong if that
// is set before the call has begun.

// So long from now. For ClientContext::set_deadline, Server::Shutdown, CompletionQueue::AsyncNext.
inline gpr_timespec GrpcDeadline(absl::Duration timeout) {
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                      gpr_time_from_nanos(absl::ToInt64Nanoseconds(timeout), GPR_TIMESPAN));
}

// What is left until then; infinite for no deadline.
inline absl::Duration TimeLeft(gpr_timespec deadline) {
  if (gpr_time_cmp(deadline, gpr_inf_future(deadline.clock_type)) == 0) {
    return absl::InfiniteDuration();
  }
  const gpr_timespec left = gpr_time_sub(gpr_convert_clock_type(deadline, GPR_CLOCK_MONOTONIC),
                                         gpr_now(GPR_CLOCK_MONOTONIC));
  return absl::Seconds(left.tv_sec) + absl::Nanoseconds(left.tv_nsec);
}

}  // namespace ballast
