// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/chunks/chunk_workload.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/routing/shard_router.h"
#include "common/types/error.h"
#include "tests/sim/chunks/sim_chunk_server.h"
#include "tests/sim/chunks/sim_master.h"

namespace ballast::testing {
namespace {

constexpr int kTriesMax = 12;
constexpr int kChunkTriesMax = 4;
constexpr absl::Duration kCallTimeout = absl::Milliseconds(1500);
constexpr absl::Duration kChunkTimeout = absl::Seconds(6);

MasterAnswer Failed(const absl::Status& status) {
  MasterAnswer answer;
  answer.status = status;
  return answer;
}

ShardId ShardOfRequest(const MasterRequest& request, uint32_t shard_count) {
  const auto of = [shard_count](const auto& body) {
    if constexpr (requires { body.key(); }) {
      return ShardOfKey(body.key(), shard_count);
    } else if constexpr (requires { body.draft_id(); }) {
      return ChunkHandle(body.draft_id()).shard();
    } else if constexpr (requires { body.handle(); }) {
      return ChunkHandle(body.handle()).shard();
    } else {
      return body.shard;
    }
  };
  return std::visit(of, request.body);
}

bool WorthAnotherTry(const absl::Status& status) {
  switch (ReasonOf(status)) {
    case v1::REASON_NOT_LEADER:
    case v1::REASON_NOT_READY:
    case v1::REASON_OVERLOADED:
    case v1::REASON_OUTCOME_UNKNOWN:
    case v1::REASON_WRONG_GROUP:
      return true;
    case v1::REASON_SESSION_EXPIRED:  // the next operation opens another one
      return false;
    default:
      return !IsDefinite(status);
  }
}

}  // namespace

struct SimClient::Put {
  std::string key;
  bool slow = false;  // its writer stands still between writing and sealing
  bool encodes = false;
  uint64_t session = 0;
  uint64_t draft = 0;
  uint64_t upload = 0;             // 0: all chunks are of one draft
  std::vector<uint64_t> finished;  // its parts
  std::vector<std::shared_ptr<const std::string>> parts;
  std::vector<v1::ChunkPlacement> placements;  // of chunks not written yet, next one last
  size_t sealed = 0;                           // parts, from the front
  Crc32c crc;
  uint64_t bytes = 0;
};

SimClient::SimClient(ChunkWorld& world, size_t number)
    : world_(world),
      number_(number),
      node_(world.network.AddNode()),
      alive_(std::make_shared<SimClient*>(this)),
      routes_(world.masters.begin(), world.masters.end()),
      owners_(world.controllers.current().owners) {}

SimClient::~SimClient() = default;

void SimClient::Later(absl::Duration delay, std::function<void()> task) {
  world_.sim.At(delay, [weak = std::weak_ptr<SimClient*>(alive_), task = std::move(task)] {
    if (weak.lock() != nullptr) {
      task();
    }
  });
}

// Runs the callback once, and only while this client is there.
std::function<void(MasterAnswer)> SimClient::Guard(
    std::function<void(const MasterAnswer&)> callback) {
  auto once = std::make_shared<std::function<void(const MasterAnswer&)>>(std::move(callback));
  return [weak = std::weak_ptr<SimClient*>(alive_), once](const MasterAnswer& answer) {
    if (weak.lock() != nullptr && *once) {
      std::exchange(*once, nullptr)(answer);
    }
  };
}

// --- calls --------------------------------------------------------------------------------------

void SimClient::Call(MasterRequest request, Done done) {
  if (amend_) amend_(request);
  Try(std::make_shared<MasterRequest>(std::move(request)), 1, std::move(done));
}

void SimClient::Try(std::shared_ptr<MasterRequest> request, int tries, Done done) {
  const uint32_t shard = ShardOfRequest(*request, world_.checker.log().shard_count()).value();
  LeaderRoute* const route = &routes_[owners_[shard].value() - 1];
  const std::string address = route->current();
  const auto answered = Guard([=, this](const MasterAnswer& answer) {
    if (ReasonOf(answer.status) == v1::REASON_WRONG_GROUP) {
      const GroupId hint(DetailOf(answer.status)->serving_group());
      owners_[shard] = hint.value() != 0 ? hint : world_.controllers.current().owners[shard];
    }
    // A commit waits for servers to come back; a refused seal stays refused.
    const bool may_come_back = (std::holds_alternative<v1::CommitObjectRequest>(request->body) ||
                                std::holds_alternative<v1::FinishPartRequest>(request->body)) &&
                               ReasonOf(answer.status) == v1::REASON_CHUNK_UNAVAILABLE;
    if (answer.status.ok() || !(may_come_back || WorthAnotherTry(answer.status))) {
      route->OnSuccess();
      if (ReasonOf(answer.status) == v1::REASON_SESSION_EXPIRED) sessions_.clear();
      done(answer);
      return;
    }
    if (tries >= kTriesMax) {
      done(Failed(absl::DeadlineExceededError("tried too often")));
      return;
    }
    const bool at_once = route->OnFailure(answer.status);
    Later(absl::Milliseconds(at_once ? 1 : world_.rng().Between(50, 600)),
          [this, request, tries, done] { Try(request, tries + 1, done); });
  });
  Later(kCallTimeout, [answered] { answered(Failed(absl::UnavailableError("no answer"))); });
  SimMaster* const there = world_.master_at(address);
  if (there == nullptr) {
    Later(absl::Milliseconds(1),
          [answered] { answered(Failed(absl::UnavailableError("connection refused"))); });
    return;
  }
  const NetNode node = there->place().node;
  const auto arrive = [this, node, address, request, answered] {
    if (SimMaster* const master = world_.master_at(address)) {
      master->Handle(*request, [this, node, answered](const MasterAnswer& answer) {
        world_.network.Send(node, node_, [answered, answer] { answered(answer); });
      });
    }
  };
  world_.network.Send(node_, node, arrive);
  if (world_.rng().OneIn(20)) {  // once more, some operations later
    Later(absl::Milliseconds(world_.rng().Between(100, 8000)),
          [this, node, arrive] { world_.network.Send(node_, node, arrive); });
  }
}

void SimClient::WithSession(const std::string& key, std::function<void(uint64_t)> go) {
  const ShardId shard = ShardOfKey(key, world_.checker.log().shard_count());
  const auto known = sessions_.find(shard.value());
  if (known != sessions_.end()) {
    go(known->second);
    return;
  }
  Call({OpenSession{shard}}, [this, shard, go = std::move(go)](const MasterAnswer& answer) {
    if (!answer.status.ok()) {
      EndOperation();
      return;
    }
    sessions_[shard.value()] = answer.result.session_id();
    go(answer.result.session_id());
  });
}

v1::RequestId SimClient::NewRequest(uint64_t session) {
  v1::RequestId id;
  id.set_session_id(session);
  id.set_sequence(++sequences_[session]);
  id.set_first_incomplete(id.sequence());  // one at a time
  return id;
}

// --- operations ---------------------------------------------------------------------------------

void SimClient::Start() {
  working_ = true;
  if (!busy_) {
    busy_ = true;
    EndOperation();
  }
}

void SimClient::EndOperation() {
  Later(absl::Milliseconds(world_.rng().Between(20, 700)), [this] { Next(); });
}

void SimClient::Next() {
  if (!working_) {
    busy_ = false;
    return;
  }
  const uint64_t dice = world_.rng().Below(20);
  link_sources_.clear();
  if (world_.links && dice < 6) {
    StartCopy();
  } else if (dice < 10) {
    StartPut();
  } else if (dice < 12) {
    StartDelete();
  } else {
    Read(SomeKey(world_.rng().Below(number_ + 2)), [this](const std::string&) { EndOperation(); });
  }
}

std::string SimClient::SomeKey(size_t client) {
  return absl::StrCat("client", client, "/key", world_.rng().Below(world_.bundles ? 24 : 5));
}

std::string SimClient::SomeBytes(uint64_t length) {
  std::string bytes(length, '\0');
  Rng rng(world_.rng().Next());
  for (char& byte : bytes) byte = static_cast<char>(rng.Next());
  return bytes;
}

void SimClient::StartPut() {
  auto put = std::make_shared<Put>();
  Rng& rng = world_.rng();
  put->key = SomeKey(number_);
  put->slow = rng.OneIn(world_.stripes ? 40 : 12);
  const bool large = world_.stripes && !world_.bundles && rng.OneIn(2);
  put->encodes = large && rng.OneIn(2);
  const uint64_t count = large ? 2 : rng.Between(1, 3);
  const uint64_t length = large          ? SomeCodedLength()
                          : rng.OneIn(8) ? rng.Between(60000, 140000)
                                         : rng.Between(1, 4000);
  for (uint64_t i = 0; i < count; ++i) {
    const uint64_t bytes = i + 1 < count ? length : rng.Between(1, large ? 4000 : length);
    put->parts.push_back(std::make_shared<const std::string>(SomeBytes(bytes)));
    put->crc = ExtendCrc32c(put->crc, *put->parts.back());
    put->bytes += bytes;
  }
  WithSession(put->key, [this, put, length](uint64_t session) {
    put->session = session;
    if (world_.rng().OneIn(5)) {
      v1::BeginUploadRequest upload;
      *upload.mutable_request() = NewRequest(session);
      upload.set_key(put->key);
      upload.set_keep_ms(world_.shardctl.registry().settings().draft_expiry_ms());
      Call({upload}, [this, put](const MasterAnswer& answer) {
        put->upload = answer.result.draft_id();
        answer.status.ok() ? BeginPart(put) : GiveUp(put);
      });
      return;
    }
    v1::BeginWriteRequest begin;
    const bool single = world_.rng().OneIn(put->slow ? 2 : 40);
    begin.set_wanted_replicas(single ? 1 : (world_.rng().OneIn(5) ? 2 : 0));
    if (follows_policy_) begin.clear_wanted_replicas();
    begin.set_chunk_bytes(static_cast<uint32_t>(length));
    BeginWrite(put, begin);
  });
}

void SimClient::BeginWrite(std::shared_ptr<Put> put, v1::BeginWriteRequest begin) {
  *begin.mutable_request() = NewRequest(put->session);
  begin.set_key(put->key);
  begin.set_with_stripes(put->encodes);
  begin.set_chunk_count(put->parts.size());
  Call({begin}, [this, put](const MasterAnswer& answer) {
    if (!answer.status.ok() || answer.placed.chunks_size() != static_cast<int>(put->parts.size())) {
      GiveUp(put);
      return;
    }
    put->draft = answer.result.draft_id();
    put->placements.assign(answer.placed.chunks().rbegin(), answer.placed.chunks().rend());
    WriteNextChunk(put);
  });
}

void SimClient::StartCopy() {
  v1::GetObjectRequest get;
  get.set_key(SomeKey(world_.rng().Below(number_ + 1)));
  get.set_with_stripes(true);
  get.set_with_content(true);
  Call({get}, [this](const MasterAnswer& answer) {
    if (!answer.status.ok()) return StartPut();
    auto put = std::make_shared<Put>();
    put->key = SomeKey(number_);
    v1::BeginWriteRequest begin;
    for (const v1::ChunkInfo& chunk : answer.object.chunks()) {
      const std::string& bytes = world_.checker.ContentOf(ChunkHandle(chunk.handle()));
      put->parts.push_back(std::make_shared<const std::string>(bytes));
      put->crc = ExtendCrc32c(put->crc, bytes);
      put->bytes += bytes.size();
      put->encodes |= chunk.has_stripe();
      begin.set_chunk_bytes(std::max(begin.chunk_bytes(), chunk.length_bytes()));
      v1::PreferredServers& preferred = *begin.add_preferred();
      const auto prefer = [&](const auto& piece) {
        link_sources_[piece.crc32c()] = ChunkHandle(piece.handle());
        for (const auto& server : piece.replicas())
          preferred.add_server_indexes(server.server_index());
      };
      prefer(chunk);
      std::ranges::for_each(chunk.stripe().fragments(), prefer);
      if (chunk.stripe().parity_fragments() > 0) {
        preferred.set_data_fragments(chunk.stripe().data_fragments());
      }
    }
    WithSession(put->key, [this, put, begin](uint64_t session) {
      put->session = session;
      BeginWrite(put, begin);
    });
  });
}

void SimClient::LinkOnServers(
    ChunkHandle handle, ChunkHandle source, const std::string& bytes,
    const google::protobuf::RepeatedPtrField<v1::ReplicaLocation>& servers, Done done) {
  const auto answered = Guard(std::move(done));
  Later(kChunkTimeout, [answered] { answered(Failed(absl::UnavailableError("no answer"))); });
  const chunkserver::ChunkStore::NewLink link{handle, source, static_cast<uint32_t>(bytes.size()),
                                              ComputeCrc32c(bytes)};
  const auto left = std::make_shared<int>(servers.size());
  for (const v1::ReplicaLocation& location : servers) {
    SimChunkServer* const there = world_.server_at(location.address());
    if (there == nullptr) continue;
    const NetNode node = there->place().node;
    world_.network.Send(node_, node, [=, this, address = location.address()] {
      SimChunkServer* const server = world_.server_at(address);
      if (server == nullptr) return;
      server->Link(link, [=, this](const absl::Status& status) {
        world_.network.Send(node, node_, [=] {
          if (!status.ok() || --*left == 0) answered(Failed(status));
        });
      });
    });
  }
}

void SimClient::WriteNextChunk(std::shared_ptr<Put> put) {
  if (put->placements.empty()) {
    put->upload == 0 ? Commit(put) : FinishPart(put);
    return;
  }
  if (world_.rng().OneIn(40)) {
    EndOperation();  // this writer dies; its draft will expire
    return;
  }
  const v1::ChunkPlacement placement = put->placements.back();
  put->placements.pop_back();
  WriteChunk(put, placement, 1);
}

void SimClient::WriteChunk(std::shared_ptr<Put> put, const v1::ChunkPlacement& placement,
                           int tries) {
  const ChunkHandle handle(placement.handle());
  const std::shared_ptr<const std::string> bytes = put->parts[put->sealed];
  if (placement.has_stripe() && bytes->size() >= kCodedChunkBytesMin) {
    WriteStripe(placement, bytes, [this, put, tries](const v1::ChunkPlacement& written) {
      if (!written.has_stripe()) return WriteChunk(put, written, tries);
      Later(absl::Seconds(put->slow ? 25 : 0), [=, this] { Seal(put, written, tries); });
    });
    return;
  }
  world_.checker.OnChunkMade(handle, bytes);
  WriteToChain(handle, bytes, placement.servers(),
               [this, put, placement, handle, tries](const MasterAnswer& answer) {
                 if (answer.status.ok()) {
                   world_.checker.OnChunkAcked(handle);
                   if (!put->slow) {
                     Seal(put, placement, tries);
                     return;
                   }
                   const absl::Duration pause =
                       absl::Milliseconds(world_.rng().Between(25'000, 35'000));
                   world_.checker.OnHeldBack(handle, world_.now() + pause);
                   Later(pause, [this, put, placement, tries] { Seal(put, placement, tries); });
                 } else {
                   WriteAgain(put, placement, tries);
                 }
               });
}

void SimClient::WriteToChain(ChunkHandle handle, const ChunkChecker::Bytes& bytes,
                             const google::protobuf::RepeatedPtrField<v1::ReplicaLocation>& servers,
                             Done done) {
  if (const auto source = link_sources_.extract(ComputeCrc32c(*bytes).value)) {
    return LinkOnServers(handle, source.mapped(), *bytes, servers, std::move(done));
  }
  const auto answered = Guard(std::move(done));
  Later(kChunkTimeout, [answered] { answered(Failed(absl::UnavailableError("no answer"))); });
  std::vector<std::string> chain;
  for (const v1::ReplicaLocation& server : servers) {
    chain.push_back(server.address());
  }
  const std::string first = chain.front();
  chain.erase(chain.begin());
  SimChunkServer* const there = world_.server_at(first);
  if (there == nullptr) {
    Later(absl::Milliseconds(1),
          [answered] { answered(Failed(absl::UnavailableError("connection refused"))); });
    return;
  }
  const NetNode node = there->place().node;
  world_.network.Send(node_, node, [this, node, first, chain, handle, bytes, answered] {
    if (SimChunkServer* const server = world_.server_at(first)) {
      server->Write(handle, bytes, chain, [this, node, answered](const absl::Status& status) {
        world_.network.Send(node, node_, [answered, status] { answered(Failed(status)); });
      });
    }
  });
}

void SimClient::WriteAgain(std::shared_ptr<Put> put, const v1::ChunkPlacement& placement,
                           int tries) {
  if (tries >= kChunkTriesMax) {
    GiveUp(put);
    return;
  }
  v1::AllocateChunksRequest more;
  *more.mutable_request() = NewRequest(put->session);
  more.set_draft_id(put->draft);
  more.set_chunk_count(1);
  more.set_with_stripes(put->encodes);
  more.set_chunk_bytes(static_cast<uint32_t>(put->parts[put->sealed]->size()));
  for (const v1::ReplicaLocation& server : placement.servers()) {
    if (world_.rng().OneIn(2)) {
      more.add_avoid_server_ids(server.server_id());
    }
  }
  Call({more}, [this, put, tries](const MasterAnswer& allocated) {
    if (allocated.status.ok() && allocated.placed.chunks_size() == 1) {
      WriteChunk(put, allocated.placed.chunks(0), tries + 1);
    } else {
      GiveUp(put);
    }
  });
}

void SimClient::Seal(std::shared_ptr<Put> put, const v1::ChunkPlacement& placement, int tries) {
  const std::string& bytes = *put->parts[put->sealed];
  v1::SealChunksRequest seal;
  *seal.mutable_request() = NewRequest(put->session);
  seal.set_draft_id(put->draft);
  v1::SealedChunk& sealed = *seal.add_chunks();
  sealed.set_handle(placement.handle());
  sealed.set_position(put->upload == 0 ? put->sealed : 0);
  sealed.set_length_bytes(static_cast<uint32_t>(bytes.size()));
  sealed.set_crc32c(ComputeCrc32c(bytes).value);
  for (const v1::ReplicaLocation& server : placement.servers()) {
    sealed.add_server_indexes(server.server_index());
  }
  if (placement.stripe().length_bytes() > 0) {
    *sealed.mutable_stripe() = placement.stripe();
    sealed.clear_server_indexes();
  }
  Call({seal}, [this, put, placement, tries](const MasterAnswer& answer) {
    if (answer.status.ok() && !world_.rng().OneIn(40)) {
      ++put->sealed;
      WriteNextChunk(put);
    } else if (ReasonOf(answer.status) == v1::REASON_CHUNK_UNAVAILABLE) {
      WriteAgain(put, placement, tries);
    } else {
      GiveUp(put);
    }
  });
}

void SimClient::BeginPart(std::shared_ptr<Put> put) {
  v1::BeginWriteRequest begin;
  *begin.mutable_request() = NewRequest(put->session);
  begin.set_key(put->key);
  begin.set_chunk_count(1);
  begin.set_chunk_bytes(static_cast<uint32_t>(put->parts[put->sealed]->size()));
  begin.set_with_stripes(put->encodes);
  begin.set_upload_id(put->upload);
  begin.set_part_number(static_cast<uint32_t>(put->sealed + 1));
  Call({begin}, [this, put](const MasterAnswer& answer) {
    if (!answer.status.ok() || answer.placed.chunks_size() != 1) {
      GiveUp(put);
      return;
    }
    put->draft = answer.result.draft_id();
    put->placements = {answer.placed.chunks(0)};
    WriteNextChunk(put);
  });
}

void SimClient::FinishPart(std::shared_ptr<Put> put) {
  const std::string& bytes = *put->parts[put->sealed - 1];
  v1::FinishPartRequest finish;
  *finish.mutable_request() = NewRequest(put->session);
  finish.set_draft_id(put->draft);
  finish.set_size_bytes(bytes.size());
  finish.set_crc32c(ComputeCrc32c(bytes).value);
  finish.set_chunk_count(1);
  Call({finish}, [this, put](const MasterAnswer& answer) {
    if (!answer.status.ok()) {
      GiveUp(put);
      return;
    }
    put->finished.push_back(put->draft);
    put->sealed < put->parts.size() ? BeginPart(put) : Commit(put);
  });
}

void SimClient::Commit(std::shared_ptr<Put> put) {
  v1::CommitObjectRequest commit;
  *commit.mutable_request() = NewRequest(put->session);
  commit.set_key(put->key);
  commit.set_draft_id(put->upload == 0 ? put->draft : put->upload);
  commit.mutable_part_ids()->Assign(put->finished.begin(), put->finished.end());
  commit.set_size_bytes(put->bytes);
  commit.set_crc32c(put->crc.value);
  commit.set_chunk_count(put->sealed);
  Call({commit}, [this, put](const MasterAnswer& answer) {
    Possible& possible = keys_.try_emplace(put->key, Possible{0}).first->second;
    if (answer.status.ok()) {
      possible = {put->crc.value};
      ++puts_;
    } else if (absl::IsDeadlineExceeded(answer.status) ||
               ReasonOf(answer.status) == v1::REASON_SESSION_EXPIRED) {
      possible.insert(put->crc.value);
    }
    if (answer.status.ok()) {
      EndOperation();
    } else {
      GiveUp(put);
    }
  });
}

void SimClient::GiveUp(std::shared_ptr<Put> put) {
  ++failures_;
  const uint64_t draft = put->upload == 0 ? put->draft : put->upload;
  if (draft == 0 || world_.rng().OneIn(3)) {
    EndOperation();
    return;
  }
  v1::AbortWriteRequest abort;
  *abort.mutable_request() = NewRequest(put->session);
  abort.set_draft_id(draft);
  Call({abort}, [this](const MasterAnswer&) { EndOperation(); });
}

void SimClient::StartDelete() {
  const std::string key = SomeKey(number_);
  WithSession(key, [this, key](uint64_t session) {
    v1::DeleteObjectRequest remove;
    *remove.mutable_request() = NewRequest(session);
    remove.set_key(key);
    Call({remove}, [this, key](const MasterAnswer& answer) {
      Possible& possible = keys_.try_emplace(key, Possible{0}).first->second;
      if (answer.status.ok() || ReasonOf(answer.status) == v1::REASON_OBJECT_NOT_FOUND) {
        possible = {0};
      } else {
        possible.insert(0);
      }
      EndOperation();
    });
  });
}

// --- reads --------------------------------------------------------------------------------------

void SimClient::Read(const std::string& key, std::function<void(std::string)> done) {
  v1::GetObjectRequest get;
  get.set_key(key);
  get.set_with_stripes(true);
  get.set_with_content(true);
  Call({get}, [this, key, done = std::move(done)](const MasterAnswer& answer) {
    if (ReasonOf(answer.status) == v1::REASON_OBJECT_NOT_FOUND) {
      done("");
    } else if (!answer.status.ok()) {
      done(absl::StrCat(key, ": ", answer.status.ToString()));
    } else {
      ReadChunk(std::make_shared<v1::GetObjectResponse>(answer.object), 0, 0, "", done);
    }
  });
}

void SimClient::ReadChunk(std::shared_ptr<v1::GetObjectResponse> object, int chunk, int replica,
                          std::string why, std::function<void(std::string)> done) {
  if (chunk == object->chunks_size()) {
    done("");
    return;
  }
  const v1::ChunkInfo& info = object->chunks(chunk);
  const ChunkHandle handle(info.handle());
  if (info.has_stripe()) {
    return ReadStripe(info.stripe(), [=, this](const std::string& problem) {
      problem.empty() ? ReadChunk(object, chunk + 1, 0, "", done) : done(problem);
    });
  }
  if (replica == info.replicas_size()) {
    done(absl::StrCat(object->object().key(), ": chunk ", handle.ToString(),
                      " could not be read:", why));
    return;
  }
  const v1::ReplicaLocation location = info.replicas(replica);
  const auto answered = Guard([=, this](const MasterAnswer& answer) {
    if (answer.status.ok()) {
      ReadChunk(object, chunk + 1, 0, "", done);
      return;
    }
    if (absl::IsDataLoss(answer.status) || absl::IsNotFound(answer.status)) {
      v1::ReportBadReplicaRequest bad;
      bad.set_handle(handle.value());
      bad.set_server_id(location.server_id());
      bad.set_problem(v1::ReportBadReplicaRequest::PROBLEM_CHECKSUM);
      Call({bad}, [](const MasterAnswer&) {});
    }
    ReadChunk(object, chunk, replica + 1,
              absl::StrCat(why, " ", location.server_index(), "=", answer.status.message()), done);
  });
  Later(kCallTimeout, [answered] { answered(Failed(absl::UnavailableError("no answer"))); });
  SimChunkServer* const there = world_.server_at(location.address());
  if (there == nullptr) {
    Later(absl::Milliseconds(1),
          [answered] { answered(Failed(absl::UnavailableError("connection refused"))); });
    return;
  }
  const NetNode node = there->place().node;
  world_.network.Send(node_, node, [this, node, location, handle, answered] {
    if (SimChunkServer* const server = world_.server_at(location.address())) {
      server->Read(handle, [this, node, handle, answered](const absl::StatusOr<std::string>& got) {
        if (got.ok()) {
          world_.checker.OnRead(handle, *got);
        }
        world_.network.Send(node, node_,
                            [answered, status = got.status()] { answered(Failed(status)); });
      });
    }
  });
}

void SimClient::ReadAll(std::function<void(std::string)> done) {
  auto missing = std::make_shared<std::string>();
  auto left = std::make_shared<size_t>(keys_.size());
  if (keys_.empty()) {
    Later(absl::ZeroDuration(), [done] { done(""); });
  }
  for (const auto& [key, possible] : keys_) {
    Read(key, [missing, left, done](const std::string& problem) {
      if (!problem.empty()) {
        absl::StrAppend(missing.get(), "\n  ", problem);
      }
      if (--*left == 0) {
        done(*missing);
      }
    });
  }
}

void SimClient::CheckKeys() const {
  for (const auto& [key, possible] : keys_) {
    const auto object = world_.checker.log().FindObject(key);
    const uint32_t crc = object != nullptr ? object->crc32c().value : 0;
    if (!possible.contains(crc)) {
      world_.checker.Violate(
          absl::StrCat("I1: ", key, object != nullptr ? " has another value than" : " is gone, not",
                       " what was acknowledged"));
    }
  }
}

}  // namespace ballast::testing
