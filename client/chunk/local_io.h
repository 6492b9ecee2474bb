// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "client/chunk/chunk_io.h"
#include "client/chunk/chunk_route.h"
#include "client/chunk/range_receiver.h"
#include "common/base/steady_time.h"
#include "common/env/sockets/local_socket.h"
#include "common/rpc/bulk/buffer_pool.h"

namespace ballast::client {

// The failure of one server of a chain, as the first one tells of itself and of later ones.
absl::Status FailedAt(const ChunkWriteRequest& request, size_t index, const absl::Status& status);

// Memory that other processes can be given as a file. Two parts of a chunk fit.
class SharedBuffer {
 public:
  static constexpr uint64_t kPartBytes = KiB(256);

  // Null: the system has no such files.
  static std::unique_ptr<SharedBuffer> Make();
  ~SharedBuffer();
  SharedBuffer(const SharedBuffer&) = delete;
  SharedBuffer& operator=(const SharedBuffer&) = delete;

  int file() const { return file_.get(); }
  char* part(int index) { return data_ + static_cast<uint64_t>(index) * kPartBytes; }

 private:
  SharedBuffer(OwnedDescriptor file, char* data) : file_(std::move(file)), data_(data) {}
  const OwnedDescriptor file_;
  char* const data_;
};

// Chunks of servers on this machine, read and written without the network (chunkserver_local.proto).
//
// Guarantees: bytes are verified as those from the network are. The server is asked for each read, so it knows
// of all, and what it deletes is gone. What would have to come from a disk is not read here: the network call
// has a time limit, and a file has none.
// Concurrency: thread-safe; a connection for each operation under way. Failure: whatever keeps this from
// working leaves the rest to the network, without a word.
class LocalIo : public ChunkRoute {
 public:
  LocalIo(const ChunkIoOptions& options, std::shared_ptr<BufferPool> buffers)
      : cluster_id_(options.cluster_id), buffers_(std::move(buffers)) {}

  absl::StatusOr<ReadEnd> ContinueRead(const ChunkReadRequest& request, RangeReceiver& receiver,
                                       ChunkSink sink) override;
  // To all servers side by side; null unless all are on this machine.
  absl::StatusOr<std::unique_ptr<ChunkUpload>> OpenWrite(const ChunkWriteRequest& request) override;
  bool IsLocal(const v1::ReplicaLocation& server) override { return IsLocal(server.address()); }

  bool IsLocal(const std::string& address);

 private:
  class Upload;
  using Socket = std::unique_ptr<LocalSocket>;
  // Null: the server is on another machine, or does not want to.
  Socket Take(const std::string& address);
  void Return(const std::string& address, Socket socket);

  std::optional<LocalChunk> Open(const ChunkReadRequest& request);
  std::unique_ptr<SharedBuffer> TakeSharedBuffer();  // or null

  const std::string cluster_id_;
  const std::shared_ptr<BufferPool> buffers_;
  absl::Mutex mu_;
  std::map<std::string, std::vector<Socket>> idle_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, SteadyTime> elsewhere_ ABSL_GUARDED_BY(mu_);  // until then not looked for
  std::vector<std::unique_ptr<SharedBuffer>> shared_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::client
