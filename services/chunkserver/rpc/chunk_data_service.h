// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>

#include <grpcpp/server_context.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/server_callback.h>

#include "absl/functional/any_invocable.h"
#include "common/rpc/bulk/bulk_frame.h"
#include "common/types/chunks/local_chunk.h"
#include "protos/chunkserver_data_service.grpc.pb.h"
#include "services/chunkserver/rpc/data_context.h"

namespace ballast::chunkserver {

// The ChunkData service of the chunk servers of a directory, usually one. Bulk calls are raw
// methods, whose messages are never copied into Protocol Buffers objects
// (common/rpc/bulk/raw_block_codec.h); each is an object of its own (write_stream.h, read_stream.h).
// Reactions never block; disk work runs on the pool.
//
// Needs no master: it serves as soon as the stores do. Requests name the server meant by its id;
// those that may leave it out mean the only one.
// Lifetime: directory, pools and stores outlive it. To stop: Drain, shut the gRPC server down,
// WaitIdle, destroy.
class ChunkDataService final
    : public v1::ChunkData::WithRawCallbackMethod_WriteChunk<
          v1::ChunkData::WithRawCallbackMethod_ReadChunk<
              v1::ChunkData::WithCallbackMethod_StatChunk<
                  v1::ChunkData::WithCallbackMethod_GetServerStatus<
                      v1::ChunkData::WithCallbackMethod_CopyChunk<
                          v1::ChunkData::WithCallbackMethod_WriteSmallChunks<
                              v1::ChunkData::WithCallbackMethod_LinkChunks<
                                  v1::ChunkData::Service>>>>>>> {
 public:
  ChunkDataService(const StoreDirectory& directory, ThreadPool& disk, BulkChannelPool& channels,
                   DataServiceOptions options)
      : context_(directory, disk, channels, std::move(options)) {}

  // From now on new calls get NOT_READY; running ones go on. Does not block.
  void Drain() { context_.Drain(); }
  bool HasTransfers() { return context_.HasTransfers(); }
  // Blocks until every call is over, its disk work included.
  void WaitIdle() { context_.WaitIdle(); }

  // For the port that serves this service.
  BulkHandler bulk_handler();

  // WriteSmallChunks for a client in this process. False: it is stopping or overloaded.
  bool WriteOwn(const v1::WriteSmallChunksRequest& request, v1::WriteSmallChunksResponse& response,
                const WriteDone& done);
  // Likewise for LinkChunks.
  bool LinkOwn(const v1::LinkChunksRequest& request, v1::LinkChunksResponse& response,
               const WriteDone& done);
  // Likewise for WriteChunk to one server.
  bool WriteOwnChunk(ChunkStore& store, const ChunkInMemory& chunk, const WriteDone& done);
  // Likewise for ChunkStore::Load.
  bool LoadOwnChunk(ChunkStore& store, const ChunkRange& range, const WriteDone& done);

  grpc::ServerReadReactor<grpc::ByteBuffer>* WriteChunk(grpc::CallbackServerContext* call,
                                                        grpc::ByteBuffer* response) override;
  grpc::ServerUnaryReactor* WriteSmallChunks(grpc::CallbackServerContext* call,
                                             const v1::WriteSmallChunksRequest* request,
                                             v1::WriteSmallChunksResponse* response) override;
  grpc::ServerWriteReactor<grpc::ByteBuffer>* ReadChunk(grpc::CallbackServerContext* call,
                                                        const grpc::ByteBuffer* request) override;
  grpc::ServerUnaryReactor* CopyChunk(grpc::CallbackServerContext* call,
                                      const v1::CopyChunkRequest* request,
                                      v1::CopyChunkResponse* response) override;
  grpc::ServerUnaryReactor* LinkChunks(grpc::CallbackServerContext* call,
                                       const v1::LinkChunksRequest* request,
                                       v1::LinkChunksResponse* response) override;
  grpc::ServerUnaryReactor* StatChunk(grpc::CallbackServerContext* call,
                                      const v1::StatChunkRequest* request,
                                      v1::StatChunkResponse* response) override;
  grpc::ServerUnaryReactor* GetServerStatus(grpc::CallbackServerContext* call,
                                            const v1::GetServerStatusRequest* request,
                                            v1::GetServerStatusResponse* response) override;

 private:
  using DiskWork = absl::AnyInvocable<absl::Status()>;
  // Both run a client's call on the disk's threads.
  grpc::ServerUnaryReactor* ServeOnDisk(grpc::CallbackServerContext& call, DiskWork work);
  bool ServeOwnOnDisk(DiskWork work, const WriteDone& done);
  // Runs an operator's question on the disk's threads.
  using StoreQuestion = std::function<absl::Status(const ServedStore&)>;
  grpc::ServerUnaryReactor* AskStore(grpc::CallbackServerContext& call,
                                     const std::string& server_id, StoreQuestion ask);
  bool ReadAhead(ChunkStore& store, const ChunkRange& range, const WriteDone& done);
  // What holds for every call: cluster and, for streams, deadline. OK: the call has entered.
  absl::Status Enter(const grpc::CallbackServerContext& call, bool is_stream,
                     DataContext::Caller caller);

  DataContext context_;
};

}  // namespace ballast::chunkserver
