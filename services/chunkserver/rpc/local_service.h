// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <list>
#include <memory>
#include <string>
#include <thread>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/env/sockets/local_socket.h"
#include "common/env/steady_condition.h"
#include "common/rpc/bulk/buffer_pool.h"
#include "common/types/chunks/local_chunk.h"
#include "protos/internal/chunkserver_local.pb.h"
#include "services/chunkserver/rpc/data_context.h"

namespace ballast::chunkserver {

// Chunks for clients on the same machine, without the network (protos/internal/chunkserver_local.proto).
//
// Guarantees: what ReadChunk and WriteChunk refuse is refused here, too. A chunk that was written is durable
// when that is answered. A file that was given away stays readable after its chunk's deletion, for as long as
// one read takes.
// Concurrency: a thread for each connection, which does all of its work; at most kConnectionsMax. The
// destructor ends them.
class LocalService {
 public:
  static constexpr size_t kConnectionsMax = 256;

  // `address`: as registered. `directory` and options.traffic outlive this. Without the socket (somebody
  // has it) there is no such service, which is logged; clients then use the network.
  LocalService(const StoreDirectory& directory, const DataServiceOptions& options,
               const std::string& address);
  ~LocalService();

  // OwnChunkServers::FindOpen, on the thread of its caller. Counts as a read.
  std::optional<LocalChunk> FindOpen(const std::string& server_id, ChunkHandle handle);

 private:
  struct Connection {
    std::unique_ptr<LocalSocket> socket;
    std::thread thread;
    bool ended = false;
  };
  // What one connection is writing.
  struct Incoming {
    OwnedDescriptor file;
    std::unique_ptr<ChunkWriter> writer;
  };

  void Accept();
  void Serve(Connection& connection);
  // `file`: to go along with the response.
  absl::Status Read(ChunkStore& store, ChunkHandle handle, v1::LocalResponse& response,
                    std::shared_ptr<const OpenChunk>& file);
  absl::Status Write(ChunkStore& store, ChunkHandle handle, const v1::LocalWrite& part,
                     Incoming& incoming);

  const StoreDirectory& directory_;
  const std::string cluster_id_;
  TrafficControl* const traffic_;
  const std::shared_ptr<BufferPool> buffers_;
  std::unique_ptr<LocalSocket> listener_;
  absl::Mutex mu_;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  SteadyCondition stop_;
  std::list<Connection> connections_ ABSL_GUARDED_BY(mu_);
  std::thread acceptor_;
};

}  // namespace ballast::chunkserver
