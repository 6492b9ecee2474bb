// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/base/crc.h"
#include "common/types/chunks/local_chunk.h"
#include "common/types/ids.h"
#include "common/types/limits.h"
#include "protos/chunkserver_data_service.pb.h"
#include "protos/common.pb.h"

namespace ballast::client {

struct ChunkIoOptions {
  // Sent with every call; a server of another cluster answers WRONG_CLUSTER. Empty: not sent.
  std::string cluster_id;
  // A stream that makes no progress for this long is given up with DEADLINE_EXCEEDED.
  absl::Duration stall_timeout = absl::Seconds(20);
  // How long opening a connection may take before the call fails with UNAVAILABLE.
  absl::Duration connect_timeout = absl::Seconds(5);
  // Payload of a message: a multiple of kBlockBytes up to kBulkPayloadBytesMax.
  uint64_t message_bytes = KiB(512);
  // Connections kept open for the next stream, over all servers.
  size_t idle_connections_max = 32;
  // As in ClientOptions.
  const OwnChunkServers* own_servers = nullptr;
  bool bulk_transport = false;
};

// Where the bytes of a chunk come from: fills `out` with up to `bytes` bytes and returns how many;
// fewer than asked, 0 included, only at the end of the data; then it is not called again.
using ChunkSource = absl::FunctionRef<absl::StatusOr<size_t>(char* out, size_t bytes)>;

// Where they go: `bytes` follow without a gap what the previous call got. Their checksums fit.
// A status that is not OK ends the stream and becomes its result.
using ChunkSink = absl::FunctionRef<absl::Status(absl::string_view bytes)>;

// A source that reads `data`, which must outlive it. Copyable; each copy starts at the front.
class StringChunkSource {
 public:
  explicit StringChunkSource(absl::string_view data) : left_(data) {}
  // Const, as FunctionRef wants it; advances all the same.
  absl::StatusOr<size_t> operator()(char* out, size_t bytes) const;

 private:
  mutable absl::string_view left_;
};

// Writes that one thread keeps open together. The first one waits for the connections of all, so that no
// two groups wait for each other.
struct WriteGroup {
  std::vector<v1::ReplicaLocation> servers;     // the first of each write's chain
  std::shared_ptr<void> connections = nullptr;  // set by the transport
};

struct ChunkWriteRequest {
  ChunkHandle handle;
  // The servers that shall hold the chunk, 1 to kReplicasMax, distinct; the first receives it from
  // here and each passes it on to the next.
  std::vector<v1::ReplicaLocation> chain;
  // The length if it is known, so that servers can reserve it; 0 = unknown. No more is taken from
  // the source; if it has fewer, those are stored, which the result shows.
  uint64_t length_hint_bytes = 0;
  absl::Duration timeout = absl::Minutes(2);
  // Fail as soon as a server of the chain is found silent (see IsSilence), or its disk has stalled.
  bool leave_if_silent = false;
  // A chunk whose length hint is at most kBlockBytes may go to each server directly, in one call with
  // other such chunks, and one with `data` to several servers side by side. After an error some servers
  // may have it.
  bool may_batch = false;
  // If set, the length_hint_bytes that the source would give. They may be sent without a copy and without
  // asking the source, and must not change while this is shared.
  std::shared_ptr<const char> data = nullptr;
  // A hint, for parity: the server should not keep the chunk in its page cache.
  bool rarely_read = false;
  // Null: the caller has no other write open.
  std::shared_ptr<WriteGroup> group = nullptr;
};

// The links that one server is to make.
struct LinkCall {
  v1::ReplicaLocation server;
  v1::LinkChunksRequest request;
};

struct ChunkWriteResult {
  uint32_t length_bytes = 0;
  Crc32c crc32c;                        // of the whole chunk
  std::vector<std::string> server_ids;  // on each of these it is durable: the whole chain
};

struct UpcomingRead {
  std::string server_id;
  ChunkRange range;
};

struct ChunkReadRequest {
  ChunkHandle handle;
  v1::ReplicaLocation replica;  // `address` is where to ask
  uint64_t offset_bytes = 0;
  uint64_t length_bytes = 0;  // 0: to the end; cut at the end of the chunk
  absl::Duration timeout = absl::Minutes(2);
  // Where the sink is going to put the `length_bytes`, if that is known. They may be read to there at once, and are
  // given to the sink all the same; what it was not given is unverified.
  char* destination = nullptr;
  bool leave_if_silent = false;  // as for a write
  bool stored_only = false;      // the server is not to assemble an erasure-coded chunk
  // If set, it is called on this thread when the read has to wait for a disk of this process. The other
  // disks of this process then start to read what it returns.
  std::function<std::vector<UpcomingRead>()> upcoming = nullptr;
};

// Marks the error of a request that was given up because its server did not respond to probes
// (common/rpc/peers/peer_watch.h). The other servers of that machine are then probably silent too.
inline constexpr char kSilencePayload[] = "ballast.client/silence";
inline bool IsSilence(const absl::Status& status) {
  return status.GetPayload(kSilencePayload).has_value();
}

struct ChunkReadResult {
  // OK: the whole range was delivered. Otherwise see ReadChunk.
  absl::Status status;
  // Bytes that the sink took, also after a failure: another replica can go on from there.
  uint64_t delivered_bytes = 0;
  // CRC32C of the delivered bytes: for a whole chunk, to be compared with the chunk table's.
  Crc32c crc32c;
};

}  // namespace ballast::client
