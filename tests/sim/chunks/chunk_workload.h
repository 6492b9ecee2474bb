// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "common/rpc/retry_policy.h"
#include "tests/sim/chunks/chunk_world.h"

namespace ballast::testing {

// A client of a simulated cluster: puts, overwrites, deletes and reads, one operation at a time, as
// the client library does them: sessions, retries with the same identity, new handles for chunks
// whose chain failed, drafts that are abandoned, objects in parts. It writes keys of its own only, so it
// knows what each must be; it reads everybody's and checks every byte.
//
// Concurrency: one thread. Ownership: world outlives it.
class SimClient {
 public:
  SimClient(ChunkWorld& world, size_t number);
  ~SimClient();

  // Works until Stop.
  void Start();
  void Stop() { working_ = false; }
  // From now on no object requests its own number of replicas.
  void FollowPolicyOnly() { follows_policy_ = true; }
  // `amend` may change each request before it is first sent.
  void SetAmend(std::function<void(MasterRequest&)> amend) { amend_ = std::move(amend); }
  bool idle() const { return !busy_; }

  // Reads each of its own keys once. `done` gets what could not be read; empty if all could.
  void ReadAll(std::function<void(std::string)> done);
  // What the committed log says of its keys, compared with what it was told.
  void CheckKeys() const;

  uint64_t puts() const { return puts_; }
  uint64_t failures() const { return failures_; }

 private:
  // Checksums of values that a key may have now; 0: it may be absent. Exactly one unless an
  // operation's outcome is unknown.
  using Possible = std::set<uint32_t>;
  struct Put;
  using Done = std::function<void(const MasterAnswer&)>;

  void Later(absl::Duration delay, std::function<void()> task);
  std::function<void(MasterAnswer)> Guard(std::function<void(const MasterAnswer&)> callback);
  void Next();
  void EndOperation();

  // Until there is an answer that further tries would not change, or too many were made; then
  // status DEADLINE_EXCEEDED, and the outcome is unknown.
  void Call(MasterRequest request, Done done);
  void Try(std::shared_ptr<MasterRequest> request, int tries, Done done);
  void WithSession(const std::string& key, std::function<void(uint64_t session)> go);
  v1::RequestId NewRequest(uint64_t session);

  void StartPut();
  // Of anybody's object. A chunk whose links fail is written.
  void StartCopy();
  void BeginWrite(std::shared_ptr<Put> put, v1::BeginWriteRequest begin);
  void LinkOnServers(ChunkHandle handle, ChunkHandle source, const std::string& bytes,
                     const google::protobuf::RepeatedPtrField<v1::ReplicaLocation>& servers,
                     Done done);
  void WriteNextChunk(std::shared_ptr<Put> put);
  void WriteChunk(std::shared_ptr<Put> put, const v1::ChunkPlacement& placement, int tries);
  void WriteToChain(ChunkHandle handle, const ChunkChecker::Bytes& bytes,
                    const google::protobuf::RepeatedPtrField<v1::ReplicaLocation>& servers,
                    Done done);
  // `done` gets the placement with the checksums of all fragments, or without its stripe if one failed.
  void WriteStripe(v1::ChunkPlacement placement, const ChunkChecker::Bytes& bytes,
                   std::function<void(const v1::ChunkPlacement&)> done);
  void WriteAgain(std::shared_ptr<Put> put, const v1::ChunkPlacement& placement, int tries);
  void Seal(std::shared_ptr<Put> put, const v1::ChunkPlacement& placement, int tries);
  // Of an upload, whose parts have one chunk each.
  void BeginPart(std::shared_ptr<Put> put);
  void FinishPart(std::shared_ptr<Put> put);
  void Commit(std::shared_ptr<Put> put);
  void GiveUp(std::shared_ptr<Put> put);
  void StartDelete();
  void Read(const std::string& key, std::function<void(std::string)> done);
  // From this replica on; `why` the ones before did not do.
  void ReadChunk(std::shared_ptr<v1::GetObjectResponse> object, int chunk, int replica,
                 std::string why, std::function<void(std::string)> done);
  // Reads every fragment, and succeeds if any k can be read.
  void ReadStripe(const v1::Stripe& stripe, std::function<void(std::string)> done);
  uint64_t SomeCodedLength();
  std::string SomeKey(size_t client);
  std::string SomeBytes(uint64_t length);

  ChunkWorld& world_;
  const size_t number_;
  const NetNode node_;
  const std::shared_ptr<SimClient*> alive_;
  std::vector<LeaderRoute> routes_;  // of groups 1, 2, ...
  std::vector<GroupId> owners_;      // of shards, as last heard
  std::function<void(MasterRequest&)> amend_;
  bool working_ = false;
  bool busy_ = false;
  bool follows_policy_ = false;
  std::map<uint32_t, uint64_t> sessions_;   // by shard
  std::map<uint64_t, uint64_t> sequences_;  // by session
  std::map<std::string, Possible> keys_;
  std::map<uint32_t, ChunkHandle> link_sources_;  // of the running copy, by checksum
  uint64_t puts_ = 0;
  uint64_t failures_ = 0;
};

}  // namespace ballast::testing
