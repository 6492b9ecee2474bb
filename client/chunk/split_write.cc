// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/split_write.h"

#include <thread>

#include "client/chunk/server_error.h"

namespace ballast::client {

std::optional<absl::StatusOr<ChunkWriteResult>> WriteSplit(ChunkIo& io,
                                                           const ChunkWriteRequest& request) {
  if (request.data == nullptr || !request.may_batch || request.chain.size() < 2)
    return std::nullopt;
  ChunkWriteRequest here = request;
  here.chain.clear();
  here.may_batch = false;
  ChunkWriteRequest elsewhere = here;
  for (const v1::ReplicaLocation& server : request.chain) {
    (io.IsLocal(server) ? here : elsewhere).chain.push_back(server);
  }
  if (here.chain.empty() || elsewhere.chain.empty()) return std::nullopt;

  const absl::string_view data(request.data.get(), request.length_hint_bytes);
  absl::StatusOr<ChunkWriteResult> local;
  std::thread thread;
  try {
    thread = std::thread([&] { local = io.WriteChunk(here, StringChunkSource(data)); });
  } catch (const std::system_error&) {  // out of threads: the caller writes one chain
    return std::nullopt;
  }
  absl::StatusOr<ChunkWriteResult> remote = io.WriteChunk(elsewhere, StringChunkSource(data));
  thread.join();
  if (!remote.ok()) return NamingServer(remote.status(), elsewhere.chain.front());
  if (!local.ok()) return NamingServer(local.status(), here.chain.front());
  remote->server_ids.insert(remote->server_ids.end(), local->server_ids.begin(),
                            local->server_ids.end());
  return remote;
}

}  // namespace ballast::client
