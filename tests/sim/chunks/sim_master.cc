// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/chunks/sim_master.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/types/error.h"
#include "services/master/leader/objects/object_reads.h"
#include "services/master/leader/objects/write_replies.h"
#include "services/master/metadata/commands.h"
#include "services/master/metadata/requests.h"
#include "tests/support/memory_store.h"

namespace ballast::testing {
namespace {

using master::mlog::Command;
using master::mlog::Result;

MasterAnswer Failed(const absl::Status& status) {
  MasterAnswer answer;
  answer.status = status;
  return answer;
}

}  // namespace

SimMaster::SimMaster(ChunkWorld& world, Place place, SimGroup& group,
                     std::vector<std::string> addresses)
    : world_(world),
      place_(std::move(place)),
      addresses_(std::move(addresses)),
      process_(world.sim, place_.name),
      executor_(process_.MakeExecutor()),
      peers_(*executor_, world.rng(), world.controllers, PeerNetwork()),
      machine_(world.checker.log().of_group(place_.group).group(),
               world.checker.log().shard_count(), MemoryOpener()),
      member_(*executor_, world.sim, machine_,
              {.cluster_id = place_.cluster_id,
               .seed = world.rng().Next(),
               .repair = place_.repair,
               .peers = &peers_,
               .image_piece_bytes = world.rng().Between(500, 10'000)}) {
  world_.streams.Listen(place_.address, place_.node, place_.cluster_id, member_);
  log_ = group.Open(place_.member, *executor_, process_.MakeExecutor(), machine_);
  executor_->Post([this] {
    member_.Attach(log_.get());
    log_->SetRoleObserver([this](const ReplicatedLog::State& state) { OnRole(state); });
    WatchShardctl();
  });
  master::LivenessLimits limits;
  limits.interval =
      absl::Milliseconds(world_.shardctl.registry().settings().heartbeat_interval_ms());
  process_.SetMoment(limits.tick_gap_max());
  process_.SetAfterTurn([this] {
    machine_.Sweep();
    world_.checker.CheckLiveness(place_.name, member_, process_.RunningTime());
  });
}

SimMaster::~SimMaster() {
  process_.SetAfterTurn(nullptr);
  world_.streams.StopListening(place_.address);
  world_.checker.ForgetMaster(place_.name);
  log_.reset();
}

void SimMaster::OnRole(const ReplicatedLog::State& state) {
  const bool leads = state.role == ReplicatedLog::Role::kLeader;
  const size_t leader = state.leader.value_or(NodeId()).value();
  world_.trace(
      absl::StrCat(place_.name, leads ? " leads term " : " follows in term ", state.term.value()));
  member_.OnRole(
      state, leader == 0 || leader > addresses_.size() ? std::string() : addresses_[leader - 1]);
}

// Without `this`: messages outlive the process.
SimPeers::Network SimMaster::PeerNetwork() const {
  const auto link = [&world = world_](NetNode from, NetNode to) -> SimPeers::Link {
    return [&world, from, to](std::function<void()> task) {
      world.network.Send(from, to, std::move(task));
    };
  };
  const NetNode here = place_.node;
  const auto to_group = [&world = world_, link, here](GroupId group, SimPeers::AtMaster task) {
    const std::vector<std::string>& members = world.masters[group.value() - 1];
    std::string address = members[world.rng().Below(members.size())];
    for (const std::string& other : members) {  // as a rule the caller knows who leads
      SimMaster* const master = world.master_at(other);
      if (master != nullptr && master->leads() && !world.rng().OneIn(10)) address = other;
    }
    if (world.master_at(address) == nullptr) return;
    const NetNode there = world.master_at(address)->place().node;
    link(here, there)([&world, address, task, back = link(there, here)] {
      if (SimMaster* const master = world.master_at(address)) {
        master->executor_->Post([master, task, back] { task(master->member_, back); });
      }
    });
  };
  return {to_group, link(here, world_.shardctl.node()), link(world_.shardctl.node(), here)};
}

void SimMaster::WatchShardctl() {
  if (world_.network.Converse(place_.node, world_.shardctl.node())) {
    // The first configuration may come long after the servers' lists.
    const bool listens = config_.version.value() > 0 || world_.rng().OneIn(8);
    while (listens && world_.controllers.Advance(config_)) {
      member_.OnConfiguration(config_);
    }
    const v1::Registry& registry = world_.shardctl.registry();
    if (registry.version() != std::exchange(registry_version_, registry.version())) {
      member_.OnRegistry(registry);
    }
  }
  executor_->RunAfter(absl::Milliseconds(world_.rng().Between(50, 300)),
                      [this] { WatchShardctl(); });
}

master::CommandContext SimMaster::ContextNow() {
  const v1::Settings& settings = member_.directory().settings();
  master::CommandContext context;
  context.wall_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(world_.sim.WallNow()));
  context.grace_ms = settings.grace_ms();
  context.draft_expiry_ms = settings.draft_expiry_ms();
  return context;
}

void SimMaster::Handle(MasterRequest request, MasterReply reply) {
  executor_->Post([this, request = std::move(request), reply = std::move(reply)] {
    if (!leads()) {
      reply(Failed(member_.NotLeading()));
    } else if (!member_.directory().known()) {
      reply(Failed(NotReadyError("no settings yet", absl::ZeroDuration())));
    } else {
      HandleNow(request, reply);
    }
  });
}

void SimMaster::OfferCopy(const master::CopyTask& task,
                          std::function<void(const absl::Status&)> done) {
  executor_->Post([this, task, done = std::move(done)] {
    if (leads()) {
      member_.leader()->copies.Offer(task,
                                     [done](const absl::StatusOr<master::CopyOutcome>& outcome) {
                                       done(outcome.ok() ? outcome->status : outcome.status());
                                     });
    }
  });
}

void SimMaster::AskRebalance(bool start) {
  executor_->Post([this, start] {
    if (leads()) {
      master::RebalanceLoop& rebalance = member_.leader()->rebalance;
      start ? rebalance.Start() : rebalance.Stop();
    }
  });
}

void SimMaster::Mutate(Command command, MasterReply reply, Complete complete) {
  if (const auto serving = machine_.Serving(ShardId(command.shard())); !serving.ok()) {
    reply(Failed(serving.status()));
    return;
  }
  if (const absl::Status there = master::CheckReplicas(machine_, member_, command); !there.ok()) {
    reply(Failed(there));
    return;
  }
  member_.proposer().Propose(
      std::move(command),
      [reply = std::move(reply), complete = std::move(complete)](absl::StatusOr<Result> result) {
        MasterAnswer answer;
        answer.status = result.ok() ? master::ToStatus(*result) : result.status();
        if (answer.status.ok()) {
          answer.result = *std::move(result);
          if (complete) {
            answer.status = complete(answer);
          }
        }
        reply(std::move(answer));
      });
}

void SimMaster::Begin(const v1::BeginWriteRequest& request, MasterReply reply) {
  const ShardId shard = machine_.ShardOf(request.key());
  const v1::Settings& settings = member_.directory().settings();
  const uint32_t wanted =
      request.wanted_replicas() == 0 ? settings.default_replicas() : request.wanted_replicas();
  const uint32_t required = std::min(settings.min_replicas(), wanted);
  if (const auto serving = machine_.Serving(shard); !serving.ok()) {
    reply(Failed(serving.status()));
    return;
  }
  Command command = master::ToCommand(shard, request, wanted, required, ContextNow());
  auto placed = master::PlaceFirstChunks(machine_, member_, request, command);
  if (!placed.ok()) {
    reply(Failed(placed.status()));
    return;
  }
  Mutate(std::move(command), std::move(reply),
         [shard, write = *std::move(placed)](MasterAnswer& answer) {
           master::AddPlacements(shard, answer.result.allocated(), write.chains, answer.placed);
           master::AddStripes(shard, answer.result.fragments(), write.stripes,
                              *answer.placed.mutable_chunks());
           return absl::OkStatus();
         });
}

void SimMaster::Allocate(const v1::AllocateChunksRequest& request, MasterReply reply) {
  const ShardId shard = master::ShardOfId(request.draft_id());
  Command command = master::ToCommand(shard, request);
  const master::StripePlacements stripes = master::PlaceNextStripes(machine_, member_, request);
  if (request.with_stripes() && member_.policy().enabled()) {
    command.mutable_allocate_chunks()->set_fragment_count(stripes.fragment_count());
  }
  Mutate(std::move(command), std::move(reply),
         [this, shard, request, stripes](MasterAnswer& answer) -> absl::Status {
           master::PlacementRequest placement = master::ToPlacement(
               request, {{}, answer.result.wanted_replicas()}, answer.result.required_replicas());
           if (const auto* draft = machine_.FindShard(shard)->drafts().Find(placement.draft)) {
             placement.storage_class = draft->storage_class;
           }
           placement.is_fallback = !stripes.stripes.empty();
           auto placements = member_.PlaceChunks(placement);
           if (!placements.ok()) {
             return placements.status();
           }
           master::AddPlacements(shard, answer.result.allocated(), *std::move(placements),
                                 answer.placed);
           master::AddStripes(shard, answer.result.fragments(), stripes,
                              *answer.placed.mutable_chunks());
           return absl::OkStatus();
         });
}

void SimMaster::Get(const v1::GetObjectRequest& request, MasterReply reply) {
  log_->ReadBarrier([this, request, reply = std::move(reply)](absl::Status status) {
    MasterAnswer answer;
    answer.status = std::move(status);
    if (answer.status.ok()) {
      answer.status = master::ReadObject(machine_, member_, request, answer.object);
    }
    reply(std::move(answer));
  });
}

void SimMaster::HandleNow(const MasterRequest& request, MasterReply reply) {
  if (const auto* open = std::get_if<OpenSession>(&request.body)) {
    Command command;
    command.set_shard(open->shard.value());
    command.mutable_open_session();
    Mutate(std::move(command), std::move(reply));
  } else if (const auto* begin = std::get_if<v1::BeginWriteRequest>(&request.body)) {
    Begin(*begin, std::move(reply));
  } else if (const auto* allocate = std::get_if<v1::AllocateChunksRequest>(&request.body)) {
    Allocate(*allocate, std::move(reply));
  } else if (const auto* seal = std::get_if<v1::SealChunksRequest>(&request.body)) {
    Mutate(master::ToCommand(master::ShardOfId(seal->draft_id()), *seal), std::move(reply));
  } else if (const auto* commit = std::get_if<v1::CommitObjectRequest>(&request.body)) {
    Mutate(master::ToCommand(machine_.ShardOf(commit->key()), *commit, ContextNow()),
           std::move(reply));
  } else if (const auto* abort = std::get_if<v1::AbortWriteRequest>(&request.body)) {
    Mutate(master::ToCommand(master::ShardOfId(abort->draft_id()), *abort), std::move(reply));
  } else if (const auto* upload = std::get_if<v1::BeginUploadRequest>(&request.body)) {
    const master::ReplicaCounts replicas =
        master::ReplicasOf(upload->wanted_replicas(), member_.directory().settings());
    Command command = master::ToCommand(machine_.ShardOf(upload->key()), *upload, replicas.wanted,
                                        replicas.required, ContextNow());
    if (const auto shard = machine_.Serving(ShardId(command.shard())); shard.ok()) {
      master::FollowBucket(**shard, member_.policy(), command);
    }
    Mutate(std::move(command), std::move(reply));
  } else if (const auto* finish = std::get_if<v1::FinishPartRequest>(&request.body)) {
    Mutate(master::ToCommand(master::ShardOfId(finish->draft_id()), *finish, ContextNow()),
           std::move(reply));
  } else if (const auto* remove = std::get_if<v1::DeleteObjectRequest>(&request.body)) {
    Mutate(master::ToCommand(machine_.ShardOf(remove->key()), *remove, ContextNow()),
           std::move(reply));
  } else if (const auto* get = std::get_if<v1::GetObjectRequest>(&request.body)) {
    Get(*get, std::move(reply));
  } else if (const auto* bad = std::get_if<v1::ReportBadReplicaRequest>(&request.body)) {
    member_.ReportBadReplica(ChunkHandle(bad->handle()), bad->server_id());
    reply(MasterAnswer());
  }
}

}  // namespace ballast::testing
