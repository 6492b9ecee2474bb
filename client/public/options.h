// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/types/chunks/local_chunk.h"
#include "common/types/limits.h"

namespace grpc {
class Channel;
}  // namespace grpc

namespace ballast {
class DirectCall;
struct MethodCall;
}  // namespace ballast

namespace ballast::client {

struct RetryLimits {
  // From the first try on. A session's replies are kept long enough for exactly this: nobody
  // retries a mutation later than 10 minutes after its first try.
  absl::Duration total = absl::Minutes(10);
  // Upper bound of the wait after the first failure; doubled with each further one up to
  // `wait_max`.
  absl::Duration first_wait = absl::Milliseconds(20);
  absl::Duration wait_max = absl::Seconds(5);
  // 0: only time limits.
  int tries_max = 0;
  // How long a step of a write waits for space that is being reclaimed. Unset: 30 seconds, or
  // `total` if that is less.
  std::optional<absl::Duration> space_wait = std::nullopt;
  // While the client's other calls succeed slowly, `total` and the deadline of each try grow with
  // their delay; `total` up to this, which is at most 10 minutes. Zero: `total` is fixed.
  absl::Duration total_if_slow = absl::ZeroDuration();
};

// Which replica of a chunk is read first. Failed ones are always replaced by the next in the
// master's order.
enum class ReplicaChoice {
  // The one that the masters name first, to every client the same: one server has the chunk in its
  // memory, and the memories of all servers add up.
  kPreferred,
  // Any, drawn anew for each piece: a few chunks that very many readers want at once are sent by
  // all
  // servers that have them, each of which caches them. Servers that the masters suspect are drawn
  // too; one that is silent costs `stall_timeout` once.
  kRandom,
};

// Set once, when the client is made.
struct ClientOptions {
  // host:port of the shardctl processes, at least one.
  std::vector<std::string> cluster;
  // The cluster that must answer; empty: whichever does, fixed from then on.
  std::string cluster_id;

  // For a secured cluster: a directory that `ballast credentials` wrote. Absent: the one in the
  // variable BALLAST_CREDENTIALS, or else the credentials that a controller on this machine gives to
  // root and its own user. Empty: the process's setting stays. It applies to the whole process, so all
  // its clients must be of one cluster.
  std::optional<std::string> credentials_directory;

  // Deadline of one try of one metadata call. Shorter finds dead masters sooner; longer bears
  // with slow disks.
  absl::Duration rpc_timeout = absl::Seconds(5);
  // How long an operation's metadata calls are tried in all.
  RetryLimits retry;
  // How long Connect, and what asks the shard controller later, goes on trying to reach it.
  absl::Duration connect_timeout = absl::Seconds(10);
  // For a client that is made for one operation: the time that Connect takes counts as the
  // operation's, whose `retry` and chunk limits become shorter by it.
  bool connect_is_counted = false;
  // A folder in which clusters are remembered from one client to the next (cluster_memory.h), so
  // that objects are read and written also while no shard controller answers. Empty: none.
  std::string memory_folder;

  // Length of all chunks but the last of a stored file: a multiple of 64 KiB, 64 KiB..64 MiB.
  // Smaller ones are for tests; they cost metadata and limit an object to 65,536 of them.
  uint64_t chunk_bytes = kChunkBytesMax;
  // The same for sources that cannot be read twice (pipes). Each of `puts_in_flight` chunks is held
  // in memory until it is stored, since a failed chunk is sent again: this times that must stay
  // below 64 MiB. An object stored from a pipe is at most 65,536 of these (1 TiB by default). A
  // larger one of known size takes longer chunks, up to 64 MiB, and their memory.
  uint64_t stream_chunk_bytes = MiB(16);
  // Beyond so much memory for such chunks in the whole process, they wait in files (chunk_buffer.h).
  uint64_t stream_memory_bytes = UINT64_MAX;
  // Chunks of one Put that are on their way at once.
  int puts_in_flight = 3;
  // Times one chunk is tried before its Put fails, each on a new handle, the servers that failed
  // avoided, with growing waits: some 20 s with these limits.
  RetryLimits chunk_write_retry = {.total = absl::Minutes(2),
                                   .first_wait = absl::Milliseconds(50),
                                   .wait_max = absl::Seconds(4),
                                   .tries_max = 12};

  // Pieces of one Get that are on their way at once.
  int gets_in_flight = 3;
  // Bytes of one piece for sinks that take bytes in order only (pipes, callbacks): whole blocks.
  // Memory of such a Get is at most this times (gets_in_flight + 1).
  uint64_t ordered_piece_bytes = MiB(4);
  // How long a chunk may stay unreadable (no live replica, all fail) before its Get fails.
  RetryLimits chunk_read_retry = {.total = absl::Minutes(2),
                                  .first_wait = absl::Milliseconds(50),
                                  .wait_max = absl::Seconds(4)};
  // A replica that sends nothing, or a server that takes no connection, is given up after so long.
  absl::Duration stall_timeout = absl::Seconds(3);
  // A server that failed is asked last for this long.
  absl::Duration avoid_failed_server = absl::Seconds(30);

  // For a client in the process of a master: begins a call without gRPC, if it can be made so; else null. Null: all go by gRPC.
  std::function<std::shared_ptr<DirectCall>(const std::string& address, const MethodCall& call)>
      direct_call;

  // Called when an operation has been waiting for the cluster for longer than a second, at most
  // every five seconds: text for people ("no leader ... retrying"). Any thread; must not block.
  std::function<void(absl::string_view)> on_waiting;

  // A Put of known size allocates chunks for so many bytes in one call, or for puts_in_flight chunks.
  uint64_t allocate_ahead_bytes = 0;
  // Reads a replica on this machine first, whatever the ReplicaChoice. Several machines then cache a chunk.
  bool prefer_local_replicas = false;
  // Lets a Get into an ordered sink use longer pieces, two at a time, where each piece costs more than a
  // local read: across the network, and from stripes that lack data fragments. It does so while half of
  // stream_memory_bytes is enough for all transfers.
  bool widen_pieces = false;
  // For a client in the process of chunk servers of its cluster; outlives the client. Null: they are asked as
  // any on this machine.
  const OwnChunkServers* own_servers = nullptr;
  // Moves chunks with the bulk transport where a server offers it, which takes less processor time than gRPC.
  bool bulk_transport = false;
  // A Put from a source that cannot be read twice sends up to so many chunks more than puts_in_flight,
  // while a quarter of stream_memory_bytes stays free.
  uint32_t extra_puts_in_flight = 0;
  // Makes the channels to controllers and masters. Null: with the credentials of the process.
  std::function<std::shared_ptr<grpc::Channel>(const std::string& address)> dial;
  // The program decrypts encrypted objects itself. Otherwise Get and OpenSource fail with
  // OBJECT_ENCRYPTED instead of returning ciphertext.
  bool decrypts = false;
};

}  // namespace ballast::client
