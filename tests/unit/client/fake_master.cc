// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/client/fake_master.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/master/metadata_client.h"
#include "common/base/check.h"
#include "common/base/crc.h"
#include "common/routing/shard_router.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"

namespace ballast::client {

// --- FakeMaster: set-up and observation ------------------------------------------------------

void FakeMaster::SetServers(int count) {
  absl::MutexLock lock(&mu_);
  servers_.clear();
  for (int i = 1; i <= count; ++i) {
    servers_.push_back({absl::StrCat("s", i), static_cast<uint32_t>(i)});
  }
}

void FakeMaster::RemoveServer(const std::string& id) {
  absl::MutexLock lock(&mu_);
  servers_.erase(
      std::remove_if(servers_.begin(), servers_.end(), [&](const Server& s) { return s.id == id; }),
      servers_.end());
}

void FakeMaster::SetReplicas(uint32_t wanted, uint32_t required) {
  absl::MutexLock lock(&mu_);
  wanted_ = wanted;
  required_ = required;
}

void FakeMaster::SetProfile(ErasureProfile profile) {
  absl::MutexLock lock(&mu_);
  profile_ = profile;
}

void FakeMaster::ChangeChunks(const std::string& key,
                              const std::function<void(v1::ChunkInfo&)>& change) {
  absl::MutexLock lock(&mu_);
  for (v1::ChunkInfo& chunk : *objects_.at(key).mutable_chunks()) change(chunk);
}

void FakeMaster::SetCompression(bool compress) {
  absl::MutexLock lock(&mu_);
  compress_ = compress;
}

void FakeMaster::SetInlineBytes(uint64_t bytes) {
  absl::MutexLock lock(&mu_);
  inline_bytes_ = bytes;
}

void FakeMaster::SetDraftExpiryMs(uint32_t ms) {
  absl::MutexLock lock(&mu_);
  expiry_ms_ = ms;
}

void FakeMaster::SetLeader(const std::string& address) {
  absl::MutexLock lock(&mu_);
  leader_ = address;
}

void FakeMaster::Inject(const std::string& method, const Fault& fault, int times) {
  absl::MutexLock lock(&mu_);
  for (int i = 0; i < times; ++i) {
    faults_[method].push_back(fault);
  }
}

void FakeMaster::SetCluster(const FakeCluster& cluster) {
  absl::MutexLock lock(&mu_);
  cluster_ = &cluster;
}

void FakeMaster::OnCall(const std::string& method, std::function<void()> action) {
  absl::MutexLock lock(&mu_);
  actions_[method] = std::move(action);
}

void FakeMaster::SetResponse(const google::protobuf::Descriptor* request, const Message& response) {
  absl::MutexLock lock(&mu_);
  handlers_[request] = [bytes = response.SerializeAsString()](const Message&, Message* out) {
    CHECK(out->ParseFromString(bytes));
    return absl::OkStatus();
  };
}

void FakeMaster::ObserveRequests(const google::protobuf::Descriptor* request,
                                 std::function<void(const Message&)> observe) {
  absl::MutexLock lock(&mu_);
  handlers_[request] = [observe = std::move(observe)](const Message& message, Message*) {
    observe(message);
    return absl::OkStatus();
  };
}

void FakeMaster::ForgetSessions() {
  absl::MutexLock lock(&mu_);
  sessions_.clear();
}

void FakeMaster::EndDrafts() {
  absl::MutexLock lock(&mu_);
  drafts_.clear();
}

void FakeMaster::EndGrace(const std::string& key) {
  absl::MutexLock lock(&mu_);
  for (auto it = grace_.begin(); it != grace_.end();) {
    it = it->first.first == key ? grace_.erase(it) : std::next(it);
  }
}

void FakeMaster::HideServer(const std::string& id) {
  absl::MutexLock lock(&mu_);
  hidden_.insert(id);
}

void FakeMaster::SetMigrations(const std::string& address,
                               absl::StatusOr<v1::ListMigrationsResponse> answer) {
  absl::MutexLock lock(&mu_);
  migrations_.insert_or_assign(address, std::move(answer));
}

int FakeMaster::chunks_listed() const {
  absl::MutexLock lock(&mu_);
  return chunks_listed_;
}

int FakeMaster::calls(const std::string& method) const {
  absl::MutexLock lock(&mu_);
  const auto it = calls_.find(method);
  return it != calls_.end() ? it->second : 0;
}

int FakeMaster::entries_listed() const {
  absl::MutexLock lock(&mu_);
  return entries_listed_;
}

int FakeMaster::executions(const std::string& method) const {
  absl::MutexLock lock(&mu_);
  const auto it = executions_.find(method);
  return it != executions_.end() ? it->second : 0;
}

std::optional<v1::GetObjectResponse> FakeMaster::Find(const std::string& key) const {
  absl::MutexLock lock(&mu_);
  const auto it = objects_.find(key);
  if (it == objects_.end()) {
    return std::nullopt;
  }
  return it->second;
}

size_t FakeMaster::open_drafts() const {
  absl::MutexLock lock(&mu_);
  return drafts_.size();
}

std::vector<v1::ReportBadReplicaRequest> FakeMaster::reports() const {
  absl::MutexLock lock(&mu_);
  return reports_;
}

std::vector<v1::AllocateChunksRequest> FakeMaster::allocations() const {
  absl::MutexLock lock(&mu_);
  return allocations_;
}

std::vector<v1::RequestId> FakeMaster::requests() const {
  absl::MutexLock lock(&mu_);
  return requests_;
}

// --- FakeMaster: the frame of every call -----------------------------------------------------

FakeMaster::FakeMaster() {
  Handle(&FakeMaster::OpenSessions);
  Handle(&FakeMaster::CloseSessions);
  Handle(&FakeMaster::StatObject);
  Handle(&FakeMaster::GetObject);
  Handle(&FakeMaster::GetChunks);
  Handle(&FakeMaster::ListObjects);
  Handle(&FakeMaster::PutInline);
  Handle(&FakeMaster::DeleteObject);
  Handle(&FakeMaster::ReportBadReplica);
  Handle(&FakeMaster::BeginWrite);
  Handle(&FakeMaster::AllocateChunks);
  Handle(&FakeMaster::SealChunks);
  Handle(&FakeMaster::CommitObject);
  Handle(&FakeMaster::AbortWrite);
  Handle(&FakeMaster::BeginUpload);
  Handle(&FakeMaster::FinishPart);
  Handle(&FakeMaster::ListParts);
  Handle(&FakeMaster::ListUploads);
  Handle(&FakeMaster::SetReplication);
  Handle(&FakeMaster::Batch);
  Handle(&FakeMaster::MoveReplicas);
  Handle(&FakeMaster::CheckBalance);
  Handle(&FakeMaster::ListMigrations);
}

absl::Status FakeMaster::Run(const std::string& address, const CallContext&,
                             const MethodCall& call) {
  const std::string method(call.method.name());
  std::function<void()> action;
  {
    absl::MutexLock lock(&mu_);
    ++calls_[method];
    for (const std::string& name : {std::string(), method}) {
      if (const auto it = actions_.find(name); it != actions_.end()) {
        action = it->second;
      }
    }
  }
  if (action) {
    action();
  }
  absl::MutexLock lock(&mu_);
  asked_ = address;
  if (cluster_ != nullptr && !cluster_->Listens(address)) {
    return absl::UnavailableError("connection refused");
  }
  if (!leader_.empty() && address != leader_) {
    return NotLeaderError(leader_);
  }
  std::deque<Fault>& faults = faults_[method];
  std::optional<Fault> fault;
  if (!faults.empty()) {
    fault = faults.front();
    faults.pop_front();
  }
  if (fault.has_value() && !fault->execute) {
    return fault->status;
  }
  const absl::Status status = Execute(call.request, call.response);
  return fault.has_value() ? fault->status : status;
}

absl::Status FakeMaster::Serve(ShardId shard) const {
  return cluster_ != nullptr ? cluster_->Serve(asked_, shard.value()) : absl::OkStatus();
}

absl::Status FakeMaster::Serve(const Message& request) const {
  if (const auto* const open = dynamic_cast<const v1::OpenSessionsRequest*>(&request)) {
    absl::Status status;
    for (const uint32_t shard : open->shards()) {
      status.Update(Serve(ShardId(shard)));
    }
    return status;
  }
  const google::protobuf::Descriptor& type = *request.GetDescriptor();
  const google::protobuf::Reflection& fields = *request.GetReflection();
  if (const auto* const key = type.FindFieldByName("key")) {
    return Serve(ShardOfKey(fields.GetString(request, key), 16));
  }
  if (const auto* const draft = type.FindFieldByName("draft_id")) {
    return Serve(ChunkHandle(fields.GetUInt64(request, draft)).shard());
  }
  return absl::OkStatus();
}

absl::Status FakeMaster::Execute(const Message& request, Message* response) {
  if (absl::Status served = Serve(request); !served.ok()) {
    return served;
  }
  const google::protobuf::Descriptor& type = *request.GetDescriptor();
  const auto handler = handlers_.find(&type);
  if (handler == handlers_.end()) {
    return absl::OkStatus();
  }
  const google::protobuf::FieldDescriptor* const field = type.FindFieldByName("request");
  if (field == nullptr) {
    return handler->second(request, response);
  }
  const auto& id =
      static_cast<const v1::RequestId&>(request.GetReflection()->GetMessage(request, field));
  requests_.push_back(id);
  if (!sessions_.contains(id.session_id())) {
    return MakeError(v1::REASON_SESSION_EXPIRED, "no such session");
  }
  const RequestKey key(id.session_id(), id.sequence());
  if (const auto it = replies_.find(key); it != replies_.end()) {
    CHECK(response->ParseFromString(it->second.second));
    return it->second.first;
  }
  ++executions_[std::string(absl::StripSuffix(type.name(), "Request"))];
  const absl::Status status = handler->second(request, response);
  replies_[key] = {status, status.ok() ? response->SerializeAsString() : std::string()};
  return status;
}

absl::Status FakeMaster::Check(const std::string& key, const v1::Precondition& precondition) {
  if (!precondition.has_if_generation_match()) {
    return absl::OkStatus();
  }
  const auto it = objects_.find(key);
  const uint64_t generation = it == objects_.end() ? 0 : it->second.object().generation();
  return generation == precondition.if_generation_match()
             ? absl::OkStatus()
             : MakeError(v1::REASON_GENERATION_MISMATCH, absl::StrCat("generation ", generation));
}

uint64_t FakeMaster::Store(v1::GetObjectResponse object) {
  object.mutable_object()->set_generation(next_generation_++);
  const std::string key = object.object().key();
  if (const auto it = objects_.find(key); it != objects_.end()) {
    grace_[{key, it->second.object().generation()}] = it->second;
  }
  const uint64_t generation = object.object().generation();
  objects_[key] = std::move(object);
  return generation;
}

// --- sessions and reads ----------------------------------------------------------------------

absl::Status FakeMaster::OpenSessions(const v1::OpenSessionsRequest& request,
                                      v1::OpenSessionsResponse* response) {
  for (const uint32_t shard : request.shards()) {
    const uint64_t id = (uint64_t{shard} << ChunkHandle::kSequenceBits) | next_id_++;
    sessions_.insert(id);
    response->add_session_ids(id);
  }
  return absl::OkStatus();
}

absl::Status FakeMaster::CloseSessions(const v1::CloseSessionsRequest& request,
                                       v1::CloseSessionsResponse*) {
  for (const uint64_t id : request.session_ids()) {
    sessions_.erase(id);
  }
  return absl::OkStatus();
}

absl::Status FakeMaster::StatObject(const v1::StatObjectRequest& request,
                                    v1::StatObjectResponse* response) {
  const auto it = objects_.find(request.key());
  if (it == objects_.end()) {
    return MakeError(v1::REASON_OBJECT_NOT_FOUND, request.key());
  }
  *response->mutable_object() = it->second.object();
  return absl::OkStatus();
}

// Of the chunk that holds this byte.
static uint64_t PositionOf(const v1::GetObjectResponse& object, uint64_t offset) {
  const auto holds_or_follows = [offset](const v1::ChunkInfo& chunk) {
    return offset < chunk.offset_bytes() + chunk.length_bytes();
  };
  return static_cast<uint64_t>(
      std::find_if(object.chunks().begin(), object.chunks().end(), holds_or_follows) -
      object.chunks().begin());
}

template <typename Request>
void FakeMaster::CopyChunks(const v1::GetObjectResponse& object, uint64_t first, uint32_t count,
                            const Request& request,
                            google::protobuf::RepeatedPtrField<v1::ChunkInfo>* out) {
  for (uint64_t i = first; i < first + count && i < static_cast<uint64_t>(object.chunks_size());
       ++i) {
    const v1::ChunkInfo& chunk = object.chunks(static_cast<int>(i));
    if (i > first && request.length_bytes() != 0 &&
        chunk.offset_bytes() - request.offset_bytes() >= request.length_bytes()) {
      return;
    }
    ++chunks_listed_;
    v1::ChunkInfo* const copy = out->Add();
    *copy = chunk;
    if (!request.with_stripes()) copy->clear_stripe();
    copy->clear_replicas();
    for (const v1::ReplicaLocation& replica : chunk.replicas()) {
      if (!hidden_.contains(replica.server_id())) {
        *copy->add_replicas() = replica;
      }
    }
  }
}

absl::Status FakeMaster::GetObject(const v1::GetObjectRequest& request,
                                   v1::GetObjectResponse* response) {
  const auto it = objects_.find(request.key());
  if (it == objects_.end()) {
    return MakeError(v1::REASON_OBJECT_NOT_FOUND, request.key());
  }
  *response = it->second;
  response->clear_chunks();
  CopyChunks(it->second, PositionOf(it->second, request.offset_bytes()), 4, request,
             response->mutable_chunks());  // small pages, so that there are many
  return absl::OkStatus();
}

absl::Status FakeMaster::GetChunks(const v1::GetChunksRequest& request,
                                   v1::GetChunksResponse* response) {
  const auto it = objects_.find(request.key());
  const v1::GetObjectResponse* object = nullptr;
  if (it != objects_.end() && it->second.object().generation() == request.generation()) {
    object = &it->second;
  } else if (const auto old = grace_.find({request.key(), request.generation()});
             old != grace_.end()) {
    object = &old->second;
  } else if (it == objects_.end()) {
    return MakeError(v1::REASON_OBJECT_NOT_FOUND, request.key());
  } else {
    return MakeError(v1::REASON_GENERATION_GONE, request.key());
  }
  const uint64_t first = request.has_offset_bytes() ? PositionOf(*object, request.offset_bytes())
                                                    : request.first_position();
  CopyChunks(*object, first, std::min(request.count(), 4u), request, response->mutable_chunks());
  return absl::OkStatus();
}

absl::Status FakeMaster::ListObjects(const v1::ListObjectsRequest& request,
                                     v1::ListObjectsResponse* response) {
  ShardSet listed(16);
  for (uint32_t shard = 0; shard < 16; ++shard) {
    if (Serve(ShardId(shard)).ok()) {
      listed.Add(ShardId(shard));
    }
  }
  if (listed.bytes() != "\xff\xff") {
    response->set_shards(listed.bytes());
  }
  std::string last = request.start_after();
  for (const auto& [key, object] : objects_) {
    const size_t end = request.delimiter().empty() || key.size() < request.prefix().size()
                           ? std::string::npos
                           : key.find(request.delimiter(), request.prefix().size());
    const bool is_folder = end != std::string::npos;
    const std::string name = is_folder ? key.substr(0, end + request.delimiter().size()) : key;
    if (name <= last || !absl::StartsWith(key, request.prefix()) ||
        !listed.Contains(ShardOfKey(key, 16))) {
      continue;
    }
    if (response->objects_size() == static_cast<int>(request.limit())) {
      response->set_more(true);
      break;
    }
    last = name;
    if (is_folder) {
      response->add_objects()->set_key(name);
      response->mutable_objects()->rbegin()->set_is_folder(true);
    } else {
      *response->add_objects() = object.object();
    }
  }
  entries_listed_ += response->objects_size();
  return absl::OkStatus();
}

absl::Status FakeMaster::ListMigrations(const v1::ListMigrationsRequest&,
                                        v1::ListMigrationsResponse* response) {
  const auto answer = migrations_.find(asked_);
  if (answer == migrations_.end()) {
    return absl::OkStatus();
  }
  if (answer->second.ok()) {
    *response = *answer->second;
  }
  return answer->second.status();
}

// --- mutations -------------------------------------------------------------------------------

absl::Status FakeMaster::PutInline(const v1::PutInlineRequest& request,
                                   v1::PutInlineResponse* response) {
  if (request.value().size() > inline_bytes_) {
    return InvalidArgument("value over the inline limit");
  }
  if (absl::Status status = Check(request.key(), request.precondition()); !status.ok()) {
    return status;
  }
  v1::GetObjectResponse object;
  object.mutable_object()->set_key(request.key());
  object.mutable_object()->set_size_bytes(request.value().size());
  object.mutable_object()->set_crc32c(ComputeCrc32c(request.value()).value);
  object.mutable_object()->set_is_inline(true);
  *object.mutable_object()->mutable_metadata() = request.metadata();
  object.set_inline_data(request.value());
  response->set_generation(Store(std::move(object)));
  return absl::OkStatus();
}

absl::Status FakeMaster::DeleteObject(const v1::DeleteObjectRequest& request,
                                      v1::DeleteObjectResponse* response) {
  const auto it = objects_.find(request.key());
  if (it == objects_.end()) {
    return MakeError(v1::REASON_OBJECT_NOT_FOUND, request.key());
  }
  if (absl::Status status = Check(request.key(), request.precondition()); !status.ok()) {
    return status;
  }
  response->set_generation(it->second.object().generation());
  grace_[{request.key(), response->generation()}] = it->second;
  objects_.erase(it);
  return absl::OkStatus();
}

absl::Status FakeMaster::ReportBadReplica(const v1::ReportBadReplicaRequest& request,
                                          v1::ReportBadReplicaResponse*) {
  reports_.push_back(request);
  return absl::OkStatus();
}

}  // namespace ballast::client
