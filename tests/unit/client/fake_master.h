// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "client/master/master_api.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/ids.h"
#include "tests/unit/client/fake_cluster.h"

namespace ballast::client {

// A group of masters as the client sees it: objects, drafts, sessions and placement in memory, with
// the real semantics of retries, and faults on demand. With SetCluster all its groups: what is in memory
// is every shard's, and travels with it from group to group.
class FakeMaster final : public MasterApi {
 public:
  struct Server {
    std::string id;
    uint32_t index = 0;
  };
  // What happens to one call.
  struct Fault {
    absl::Status status;
    bool execute = false;  // true: the call takes effect and only its answer is lost
  };

  FakeMaster();

  // --- set-up, any time ----------------------------------------------------------------------
  void SetServers(int count);  // "s1", "s2", ...
  void RemoveServer(const std::string& id);
  void SetReplicas(uint32_t wanted, uint32_t required);
  // Placements come with such a stripe while enough servers are not to be avoided.
  void SetProfile(ErasureProfile profile);
  // Gives an object's chunks another layout within their generation, as a conversion does.
  void ChangeChunks(const std::string& key, const std::function<void(v1::ChunkInfo&)>& change);
  void SetCompression(bool compress);
  void SetInlineBytes(uint64_t bytes);
  void SetDraftExpiryMs(uint32_t ms);
  void SetLeader(const std::string& address);  // empty: every address answers
  // The next calls of `method` ("CommitObject") meet these, in order.
  void Inject(const std::string& method, const Fault& fault, int times = 1);
  // Addresses answer for the shards that their group serves, and refuse others. It outlives this.
  void SetCluster(const FakeCluster& cluster);
  // Runs before every call of `method` (empty: of any without an action), without the lock.
  void OnCall(const std::string& method, std::function<void()> action);
  // For a method that this class does not implement. Before any call of it.
  void SetResponse(const google::protobuf::Descriptor* request,
                   const google::protobuf::Message& response);
  // Likewise, with an empty response. `observe` sees each request, with the lock held.
  void ObserveRequests(const google::protobuf::Descriptor* request,
                       std::function<void(const google::protobuf::Message&)> observe);
  void ForgetSessions();
  void EndDrafts();
  // Generations of `key` below the current one are no longer readable.
  void EndGrace(const std::string& key);
  // The replicas that GetObject and GetChunks name for every chunk; empty optional: as sealed.
  void HideServer(const std::string& id);  // never named as a replica
  // What the master at this address says of shards on their way; the others: of none.
  void SetMigrations(const std::string& address, absl::StatusOr<v1::ListMigrationsResponse> answer);

  // --- what happened -------------------------------------------------------------------------
  int calls(const std::string& method) const;
  int chunks_listed() const;                        // by GetObject and GetChunks
  int executions(const std::string& method) const;  // of mutations, retries not counted
  std::optional<v1::GetObjectResponse> Find(const std::string& key) const;
  int entries_listed() const;  // in all responses to ListObjects
  size_t open_drafts() const;
  std::vector<v1::ReportBadReplicaRequest> reports() const;
  std::vector<v1::AllocateChunksRequest> allocations() const;
  std::vector<v1::RequestId> requests() const;  // of all mutations, in order of arrival
  std::vector<v1::MoveReplicasRequest> moves() const;

  absl::Status Run(const std::string& address, const CallContext& context,
                   const MethodCall& call) override;

 private:
  using Message = google::protobuf::Message;
  struct Draft {
    std::string key;
    uint32_t wanted = 0;
    std::map<uint64_t, v1::SealedChunk> sealed;  // by position
    std::set<uint64_t> handles;
    uint64_t upload = 0;  // its own id: an upload; another: a part of that one
    bool finished = false;
    v1::PartInfo part;
    google::protobuf::RepeatedPtrField<v1::UserMetadata> metadata;  // of an upload
  };
  using RequestKey = std::pair<uint64_t, uint64_t>;

  // `handler` does what the method of this request does, with mu_ held. Methods without one answer
  // an empty message.
  template <typename Request, typename Response>
  void Handle(absl::Status (FakeMaster::*handler)(const Request&, Response*)) {
    handlers_[Request::descriptor()] = [this, handler](const Message& request, Message* response) {
      return (this->*handler)(static_cast<const Request&>(request),
                              static_cast<Response*>(response));
    };
  }
  // What the master that was asked says to a request for a shard; OK: it serves it.
  absl::Status Serve(ShardId shard) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // The same for all shards that a request names; OK if it names none.
  absl::Status Serve(const Message& request) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Runs the handler; that of a mutation once for each RequestId.
  absl::Status Execute(const Message& request, Message* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::StatusOr<std::vector<v1::ChunkPlacement>> Place(
      Draft& draft, uint32_t count, const google::protobuf::RepeatedPtrField<std::string>& avoid,
      bool with_stripes, bool any_just_failed) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status Check(const std::string& key, const v1::Precondition& precondition)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  uint64_t Store(v1::GetObjectResponse object) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  template <typename Request>
  void CopyChunks(const v1::GetObjectResponse& object, uint64_t first, uint32_t count,
                  const Request& request, google::protobuf::RepeatedPtrField<v1::ChunkInfo>* out)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status OpenSessions(const v1::OpenSessionsRequest& request,
                            v1::OpenSessionsResponse* response) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status CloseSessions(const v1::CloseSessionsRequest& request,
                             v1::CloseSessionsResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status StatObject(const v1::StatObjectRequest& request, v1::StatObjectResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status GetObject(const v1::GetObjectRequest& request, v1::GetObjectResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status GetChunks(const v1::GetChunksRequest& request, v1::GetChunksResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status ListObjects(const v1::ListObjectsRequest& request, v1::ListObjectsResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status PutInline(const v1::PutInlineRequest& request, v1::PutInlineResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status DeleteObject(const v1::DeleteObjectRequest& request,
                            v1::DeleteObjectResponse* response) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status ReportBadReplica(const v1::ReportBadReplicaRequest& request,
                                v1::ReportBadReplicaResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status BeginWrite(const v1::BeginWriteRequest& request, v1::BeginWriteResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status AllocateChunks(const v1::AllocateChunksRequest& request,
                              v1::AllocateChunksResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status SealChunks(const v1::SealChunksRequest& request, v1::SealChunksResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status CommitObject(const v1::CommitObjectRequest& request,
                            v1::CommitObjectResponse* response) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status AbortWrite(const v1::AbortWriteRequest& request, v1::AbortWriteResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status BeginUpload(const v1::BeginUploadRequest& request, v1::BeginUploadResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status FinishPart(const v1::FinishPartRequest& request, v1::FinishPartResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status ListParts(const v1::ListPartsRequest& request, v1::ListPartsResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status ListUploads(const v1::ListUploadsRequest& request, v1::ListUploadsResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Ends an upload's parts with it.
  void EndDraft(uint64_t id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status SetReplication(const v1::SetReplicationRequest& request,
                              v1::SetReplicationResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status Batch(const v1::BatchRequest& request, v1::BatchResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status MoveReplicas(const v1::MoveReplicasRequest& request,
                            v1::MoveReplicasResponse* response) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status CheckBalance(const v1::CheckBalanceRequest& request,
                            v1::CheckBalanceResponse* response) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status ListMigrations(const v1::ListMigrationsRequest& request,
                              v1::ListMigrationsResponse* response)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  // Set by the constructor, SetResponse and ObserveRequests.
  std::map<const google::protobuf::Descriptor*,
           std::function<absl::Status(const Message&, Message*)>>
      handlers_;
  mutable absl::Mutex mu_;
  const FakeCluster* cluster_ ABSL_GUARDED_BY(mu_) = nullptr;
  std::string asked_ ABSL_GUARDED_BY(mu_);  // address of the call under way
  std::string leader_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, absl::StatusOr<v1::ListMigrationsResponse>> migrations_
      ABSL_GUARDED_BY(mu_);
  std::vector<Server> servers_ ABSL_GUARDED_BY(mu_);
  std::set<std::string> hidden_ ABSL_GUARDED_BY(mu_);
  uint32_t wanted_ ABSL_GUARDED_BY(mu_) = 3;
  uint32_t required_ ABSL_GUARDED_BY(mu_) = 2;
  bool compress_ ABSL_GUARDED_BY(mu_) = false;
  ErasureProfile profile_ ABSL_GUARDED_BY(mu_);
  uint64_t inline_bytes_ ABSL_GUARDED_BY(mu_) = 4096;
  uint32_t expiry_ms_ ABSL_GUARDED_BY(mu_) = 3600000;
  uint64_t next_id_ ABSL_GUARDED_BY(mu_) = 1;
  uint64_t next_generation_ ABSL_GUARDED_BY(mu_) = 1;
  std::set<uint64_t> sessions_ ABSL_GUARDED_BY(mu_);
  std::map<RequestKey, std::pair<absl::Status, std::string>> replies_ ABSL_GUARDED_BY(mu_);
  std::map<uint64_t, Draft> drafts_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, v1::GetObjectResponse> objects_ ABSL_GUARDED_BY(mu_);
  // Replaced generations whose chunks are still readable.
  std::map<std::pair<std::string, uint64_t>, v1::GetObjectResponse> grace_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, std::deque<Fault>> faults_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, std::function<void()>> actions_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, int> calls_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, int> executions_ ABSL_GUARDED_BY(mu_);
  int entries_listed_ ABSL_GUARDED_BY(mu_) = 0;
  int chunks_listed_ ABSL_GUARDED_BY(mu_) = 0;
  std::vector<v1::ReportBadReplicaRequest> reports_ ABSL_GUARDED_BY(mu_);
  std::vector<v1::AllocateChunksRequest> allocations_ ABSL_GUARDED_BY(mu_);
  std::vector<v1::RequestId> requests_ ABSL_GUARDED_BY(mu_);
  std::vector<v1::MoveReplicasRequest> moves_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::client
