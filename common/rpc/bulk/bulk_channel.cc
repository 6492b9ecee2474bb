// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/bulk/bulk_channel.h"

#include <malloc.h>

#include <algorithm>

#include "common/rpc/channel_pool.h"
#include "common/rpc/grpc_process.h"
#include "common/rpc/peers/dialing.h"
#include "common/rpc/peers/patience.h"
#include "common/rpc/rpc_limits.h"
#include "common/types/limits.h"

namespace ballast {
namespace {

// A frame takes a whole message with its checksums: fewer, larger pieces on the way.
constexpr int kFrameBytes = static_cast<int>(kBulkPayloadBytesMax + KiB(64));
// What a peer may send before the reader asks for it; with the message being read and those held by
// the stream this keeps a stream below 4 MiB. A fixed window: probing would let it grow.
constexpr int kLookaheadBytes = static_cast<int>(MiB(1));
// One read of a socket: from small, so that an idle connection costs little, up to a large part of
// a message.
constexpr int kSocketReadBytesMin = static_cast<int>(KiB(64));
constexpr int kSocketReadBytes = static_cast<int>(KiB(256));
constexpr int kSocketReadBytesMax = static_cast<int>(KiB(512));
// A process that does not run answers no ping, while one that waits for its disk does: so a silent
// peer is given up after some 3 s, and a slow one is waited for.
constexpr int kPingAfterMs = 1200;
constexpr int kPingTimeoutMs = 2000;
// A new TLS connection costs as much CPU time as transferring several MiB, so more are kept.
constexpr size_t kTlsIdleFactor = 4;
constexpr int kMallocKeptBytes = static_cast<int>(MiB(16));

constexpr std::pair<const char*, int> kBothSides[] = {
    {GRPC_ARG_HTTP2_MAX_FRAME_SIZE, kFrameBytes},
    {GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, kLookaheadBytes},
    {GRPC_ARG_HTTP2_BDP_PROBE, 0},
    {GRPC_ARG_HTTP2_WRITE_BUFFER_SIZE, static_cast<int>(KiB(64))},
    {GRPC_ARG_TCP_READ_CHUNK_SIZE, kSocketReadBytes},
    {GRPC_ARG_TCP_MIN_READ_CHUNK_SIZE, kSocketReadBytesMin},
    {GRPC_ARG_TCP_MAX_READ_CHUNK_SIZE, kSocketReadBytesMax},
};

std::shared_ptr<grpc::Channel> MakeBulkChannel(const std::string& address,
                                               absl::Duration connect_timeout) {
  PrepareGrpcProcess();
  grpc::ChannelArguments args;
  SetUserAgent(args);
  args.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  for (const auto& [name, value] : kBothSides) {
    args.SetInt(name, value);
  }
  args.SetMaxReceiveMessageSize(static_cast<int>(kMessageBytesMax));
  args.SetMaxSendMessageSize(static_cast<int>(kMessageBytesMax));
  // Otherwise gRPC would lay channels to the same address onto one connection.
  args.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // Retries belong to those who know what a half-written chunk means; gRPC's would buffer for them.
  args.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  SetKeepalive(args, kPingAfterMs, static_cast<int>(kPingTimeoutMs * PatienceFactor()));
  // The least back-off is also what a connection attempt may take.
  const int connect_ms =
      static_cast<int>(absl::ToInt64Milliseconds(AdaptedTimeout(connect_timeout)));
  args.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, connect_ms);
  args.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, connect_ms);
  args.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, connect_ms);
  return Dial(address, args);
}

}  // namespace

void TuneBulkServer(grpc::ServerBuilder& builder) {
  for (const auto& [name, value] : kBothSides) {
    builder.AddChannelArgument(name, value);
  }
}

void TuneBulkMemory() {
  // Setting both switches off glibc's own adjusting, which trims the heap after every message.
  mallopt(M_MMAP_THRESHOLD, kMallocKeptBytes);
  mallopt(M_TRIM_THRESHOLD, kMallocKeptBytes);
  // Each arena keeps memory of its own; two suffice for the few threads that receive.
  mallopt(M_ARENA_MAX, 2);
}

BulkChannelPool::Lease& BulkChannelPool::Lease::operator=(Lease&& other) noexcept {
  Release();
  pool_ = std::exchange(other.pool_, nullptr);
  address_ = std::move(other.address_);
  channel_ = std::move(other.channel_);
  dial_generation_ = other.dial_generation_;
  reused_ = other.reused_;
  keep_ = std::exchange(other.keep_, false);
  return *this;
}

void BulkChannelPool::Lease::Release() {
  if (pool_ != nullptr && keep_) {
    pool_->Return(std::move(address_), std::move(channel_), dial_generation_);
  }
  pool_ = nullptr;
  channel_.reset();
}

BulkChannelPool::Lease BulkChannelPool::Take(const std::string& address, bool reuses) {
  Lease lease;
  lease.pool_ = this;
  lease.address_ = address;
  Idle dropped;  // destroyed outside the lock
  absl::MutexLock lock(&mu_);
  lease.dial_generation_ = DialGeneration();
  if (std::exchange(dial_generation_, lease.dial_generation_) != lease.dial_generation_) {
    dropped.swap(idle_);
  }
  for (auto it = idle_.begin(); it != idle_.end() && lease.channel_ == nullptr;) {
    const auto next = std::next(it);
    if (it->first == address) {
      if (reuses && it->second->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY) {
        lease.channel_ = std::move(it->second);
        lease.reused_ = true;
        idle_.erase(it);
      } else {
        dropped.splice(dropped.end(), idle_, it);
      }
    }
    it = next;
  }
  if (lease.channel_ == nullptr) {
    lease.channel_ = MakeBulkChannel(address, connect_timeout_);
  }
  return lease;
}

void BulkChannelPool::Return(std::string address, std::shared_ptr<grpc::Channel> channel,
                             uint64_t dial_generation) {
  Idle dropped;
  absl::MutexLock lock(&mu_);
  if (dial_generation != dial_generation_) {
    return;
  }
  idle_.emplace_front(std::move(address), std::move(channel));
  if (idle_.size() > std::min(idle_max_ * (CurrentSecurity()->dials_tls ? kTlsIdleFactor : 1),
                              ProcessBulkLimits().idle_grpc_connections_max)) {
    dropped.splice(dropped.end(), idle_, std::prev(idle_.end()));
  }
}

}  // namespace ballast
