// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/env/files/file_system.h"
#include "common/types/chunks/local_chunk.h"
#include "services/chunkserver/options.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/server_identity.h"

namespace ballast::chunkserver {

// Makes the folder of a new server; returns its id. Codes as FormatFolder; without a cluster id in
// the options also what asking shardctl can give.
absl::StatusOr<std::string> Format(FileSystem& fs, const Options& options);

// A whole chunk server in one object: folder, store, data service, port, heartbeats.
//
// Start order: lock the folder and count the boot, listen (bulk calls get NOT_READY), register and
// heartbeat (LOADING), scan the folder, serve. It needs neither shardctl nor masters to serve
// bytes. Stop order: refuse new calls, tell the masters, cancel copies, wait for calls (briefly,
// then cancel) and for copies, end heartbeats, end scrubbing and disk work, release the folder.
// Thread-safe.
class Server {
 public:
  // Listens when it returns; the scan goes on behind it. `on_failure` is called at most once, on a
  // thread of the server, when the process should end: another holder of the id, another cluster, a
  // folder that cannot be scanned.
  //   NOT_FOUND             the folder is not formatted
  //   INVALID_ARGUMENT      an option is wrong
  //   FAILED_PRECONDITION   another process has the folder
  //   DATA_LOSS             it is damaged
  //   UNAVAILABLE           the port is taken
  static absl::StatusOr<std::unique_ptr<Server>> Start(
      FileSystem& fs, const Options& options, std::function<void(const absl::Status&)> on_failure);

  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // host:port with the real port.
  const std::string& address() const;
  const ServerIdentity& identity() const;
  ChunkStore& store();
  // Registers another address or zone while it serves, in the background. The port must already be
  // reachable at `address`.
  void Relocate(const std::string& address, const std::string& zone);
  // The first step of its stop: refuses new calls and tells the masters. Not thread-safe.
  void Drain();
  // Whether a read or write of a client is in flight.
  bool HasTransfers() const;
  // For clients in this process, as in OwnChunkServers.
  std::optional<LocalChunk> FindOpen(const std::string& server_id, ChunkHandle handle);
  bool WriteOwn(const v1::WriteSmallChunksRequest& request, v1::WriteSmallChunksResponse& response,
                const WriteDone& done);
  bool LinkOwn(const v1::LinkChunksRequest& request, v1::LinkChunksResponse& response,
               const WriteDone& done);
  bool WriteOwnChunk(const std::string& server_id, const ChunkInMemory& chunk,
                     const WriteDone& done);
  // Likewise: as in OwnChunkServers.
  bool LoadOwnChunk(const std::string& server_id, const ChunkRange& range, const WriteDone& done);

 private:
  struct State;  // keeps gRPC and the services out of this header, which many include
  explicit Server(std::unique_ptr<State> state);
  const std::unique_ptr<State> state_;
};

}  // namespace ballast::chunkserver
