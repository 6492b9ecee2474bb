// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <map>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"

namespace ballast {

// One channel per address, with keepalive, for calls about metadata. Bulk bytes, heartbeats and
// Raft use connections of their own (bulk_channel.h and their modules). Thread-safe.
class ChannelPool {
 public:
  // The channel to "host:port", made at first use, for a call now; connecting happens in the background.
  std::shared_ptr<grpc::Channel> Get(const std::string& address);

 private:
  absl::Mutex mu_;
  std::map<std::string, std::shared_ptr<grpc::Channel>, std::less<>> channels_ ABSL_GUARDED_BY(mu_);
};

// How long a server may be silent, also when the connection itself asks, before all that waits for it
// fails.
inline constexpr absl::Duration kSilenceMax = absl::Seconds(15);
// The same where others can do its work.
inline constexpr absl::Duration kShortSilenceMax = absl::Seconds(3);

// A new channel of its own (not shared with the pool's connections).
std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address,
                                           absl::Duration silence_max = kSilenceMax);

// Ends the pause, of up to a second, that a channel makes after it could not connect: for callers who
// have reason to believe that the server is there, and pauses of their own.
void ConnectNow(grpc::Channel& channel);

// Sets what every call carries: the cluster id and, unless infinite, a deadline.
void PrepareContext(grpc::ClientContext& context, absl::string_view cluster_id,
                    absl::Duration timeout);

}  // namespace ballast
