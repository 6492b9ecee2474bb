// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/chunks/chunk_cluster.h"

#include <algorithm>
#include <iostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/check.h"
#include "common/base/crc.h"

namespace ballast::testing {
namespace {

constexpr char kCluster[] = "c1d2e3f4-0000-4000-8000-000000000001";
constexpr absl::Duration kReportsLimit = absl::Minutes(1);
// A slow writer pauses for up to 35 s before each seal, and each of its three chunks may be refused twice.
constexpr absl::Duration kQuietLimit = absl::Minutes(6);
constexpr absl::Duration kConvergeLimit = absl::Minutes(15);

}  // namespace

std::vector<GroupMembers> ChunkCluster::PlaceMasters() {
  std::vector<GroupMembers> groups(profile_.groups);
  master_addresses_.resize(profile_.groups);
  for (size_t i = 0; i < profile_.groups * profile_.masters; ++i) {
    SimMaster::Place& place = masters_.emplace_back().place;
    place = {absl::StrCat("master", i), absl::StrCat("10.0.0.", i + 1, ":7500"), network_.AddNode(),
             i % profile_.masters, kCluster};
    place.group = i / profile_.masters;
    place.repair.surplus_hold_intervals = profile_.surplus_hold_intervals;
    master_addresses_[place.group].push_back(place.address);
    GroupMembers& group = groups[place.group];
    group.group = GroupId(static_cast<uint32_t>(place.group + 1));
    group.masters.push_back({NodeId(static_cast<uint32_t>(place.member + 1)), place.address});
  }
  return groups;
}

v1::Settings ChunkCluster::MakeSettings() const {
  v1::Settings settings;
  settings.set_default_replicas(profile_.replicas);
  settings.set_min_replicas(profile_.replicas - 1);
  settings.set_inline_bytes(0);
  settings.set_heartbeat_interval_ms(profile_.heartbeat_ms);
  settings.set_draft_expiry_ms(profile_.draft_expiry_ms);
  settings.set_grace_ms(profile_.grace_ms);
  settings.set_session_idle_ms(profile_.session_idle_ms);
  return settings;
}

ChunkCluster::ChunkCluster(uint64_t seed, const Profile& profile)
    : seed_(seed),
      profile_(profile),
      sim_(seed),
      checker_(sim_, seed, profile.groups, profile.shards),
      orders_([this](const std::string& what) { checker_.Violate(what); }),
      network_(sim_),
      streams_(network_),
      controllers_(sim_, profile.shards, PlaceMasters(),
                   [this](const std::string& what) { checker_.Violate(what); }),
      shardctl_(network_.AddNode(), MakeSettings()),
      world_{.sim = sim_,
             .network = network_,
             .streams = streams_,
             .checker = checker_,
             .shardctl = shardctl_,
             .controllers = controllers_,
             .masters = master_addresses_,
             .cluster_id = kCluster,
             .stripes = profile.stripes,
             .bundles = profile.bundles,
             .links = profile.links,
             .master_at = [this](const std::string& address) -> SimMaster* {
               for (const MasterSlot& slot : masters_) {
                 if (slot.place.address == address) {
                   return slot.impostor ? nullptr : slot.process.get();
                 }
               }
               return nullptr;
             },
             .server_at = [this](const std::string& address) -> SimChunkServer* {
               for (const ServerSlot& slot : servers_) {
                 if (slot.place.address == address) {
                   return slot.process.get();
                 }
               }
               return nullptr;
             },
             .trace = [this](const std::string& event) { Trace(event); }} {
  streams_.SetTaps(MakeTaps());
  for (size_t i = 0; i < profile_.groups; ++i) {
    groups_.push_back(MakeGroup(i));
  }
  for (size_t i = 0; i < masters_.size(); ++i) {
    StartMaster(i);
  }
  for (size_t i = 0; i < profile_.servers; ++i) {
    AddServer();
  }
  for (size_t i = 0; i < profile_.clients; ++i) {
    clients_.push_back(std::make_unique<SimClient>(world_, i));
  }
}

ChunkCluster::~ChunkCluster() {
  clients_.clear();
  for (ServerSlot& slot : servers_) {
    slot.process.reset();
  }
  for (MasterSlot& slot : masters_) {
    slot.process.reset();
    slot.impostor_log.reset();
    slot.impostor_machine.reset();
  }
}

StreamHub::Taps ChunkCluster::MakeTaps() {
  // (index, heartbeats accepted) of the sender at the master, impostors included.
  const auto look = [this](const std::string& address, const std::string& server_id)
      -> std::pair<SimMaster*, std::pair<ServerIndex, uint64_t>> {
    for (const MasterSlot& slot : masters_) {
      if (slot.place.address != address || slot.process == nullptr || !slot.process->leads()) {
        continue;
      }
      master::Member& member = slot.process->member();
      if (const auto* server = member.directory().FindById(server_id)) {
        const ServerIndex index(server->server_index());
        return {slot.process.get(),
                {index, member.leader()->fleet.liveness.heartbeat_count(index)}};
      }
    }
    return {nullptr, {}};
  };
  StreamHub::Taps taps;
  taps.before = [this, look](const std::string& address, const StreamHub::Taps::Speaker& speaker) {
    heartbeats_before_ = look(address, speaker.server_id).second.second;
  };
  taps.after = [this, look](const std::string& address, const StreamHub::Taps::Speaker& speaker) {
    const auto [master, counted] = look(address, speaker.server_id);
    if (master != nullptr && counted.second > heartbeats_before_) {
      checker_.OnHeartbeat(master->place().name, counted.first, master->process().RunningTime());
      orders_.OnHeard(master->place().name, master->member().leader()->term(), counted.first,
                      speaker.boot_epoch);
    }
  };
  taps.sent = [this](uint64_t stream, NetNode server, const v1::Heartbeat& heartbeat) {
    orders_.OnResults(stream, server, heartbeat);
    if (!heartbeat.server_id().empty()) {
      spoken_[heartbeat.server_id()].try_emplace(heartbeat.boot_epoch(), heartbeat);
    }
  };
  taps.received = [this](uint64_t stream, NetNode server, const v1::HeartbeatReply& reply) {
    orders_.OnReply(stream, server, reply);
    for (const ServerSlot& slot : servers_) {
      for (const v1::Command& command : reply.commands()) {
        if (slot.place.node == server && command.has_verify()) {
          checker_.OnVerifyOrder(slot.place.disk, ChunkHandle(command.handle()));
        } else if (slot.place.node == server && command.has_replicate()) {
          checker_.OnCopyOrder(slot.place.disk, ChunkHandle(command.handle()), command.replicate());
        }
      }
    }
  };
  taps.trace = [this](const std::string& what) { Trace(what); };
  return taps;
}

void ChunkCluster::Trace(const std::string& event) {
  const int64_t now = absl::ToInt64Nanoseconds(sim_.SteadyNow().SinceOrigin());
  trace_ = ExtendCrc32c(Crc32c{trace_}, absl::StrCat(now, " ", event)).value;
  if (std::getenv("BALLAST_SIM_TRACE") != nullptr) {
    std::cerr << absl::StrFormat("%10.3f ", static_cast<double>(now) / 1e9) << event << "\n";
  }
}

std::string ChunkCluster::NewUuid() {
  const uint64_t high = rng().Next();
  const uint64_t low = rng().Next();
  return absl::StrFormat("%08x-%04x-4%03x-8%03x-%012x", high >> 32, (high >> 16) & 0xffff,
                         high & 0xfff, (low >> 48) & 0xfff, low & 0xffffffffffff);
}

// --- chunk servers ------------------------------------------------------------------------------

size_t ChunkCluster::AddServerIn(size_t zone) {
  const size_t number = servers_.size();
  ServerSlot& slot = servers_.emplace_back();
  slot.fs = std::make_unique<MemFileSystem>();
  slot.place = {.name = absl::StrCat("server", number),
                .address = absl::StrCat("10.0.1.", number + 1, ":7600"),
                .zone = absl::StrCat("zone", zone),
                .node = network_.AddNode(),
                .fs = slot.fs.get(),
                .capacity_bytes = profile_.capacity_bytes,
                .packs = profile_.packs};
  slot.server_id = NewUuid();
  CHECK_OK(chunkserver::FormatFolder(*slot.fs, SimChunkServer::kFolder, kCluster, slot.server_id));
  slot.place.disk =
      checker_.AddDisk(*slot.fs, SimChunkServer::kFolder, kCluster, profile_.capacity_bytes);
  StartServer(number);
  return number;
}

void ChunkCluster::StartServer(size_t number) {
  ServerSlot& slot = servers_[number];
  CHECK(slot.process == nullptr && !slot.lost);
  Trace(absl::StrCat("start ", slot.place.name));
  slot.process =
      std::make_unique<SimChunkServer>(world_, slot.place, [this, number](const absl::Status&) {
        KillServer(number, /*power_loss=*/false);
        // Somebody starts it again.
        sim_.At(absl::Milliseconds(rng().Between(500, 4000)), [this, number] {
          if (servers_[number].process == nullptr && !servers_[number].lost) {
            StartServer(number);
          }
        });
      });
  if (!slot.process->opened()) {
    KillServer(number, /*power_loss=*/true);
  }
}

void ChunkCluster::KillServer(size_t number, bool power_loss) {
  ServerSlot& slot = servers_[number];
  Trace(absl::StrCat(power_loss ? "power loss at " : "kill ", slot.place.name));
  slot.process.reset();
  if (power_loss) {
    slot.fs->Crash(&rng());
  } else {
    slot.fs->EndProcess();
  }
  checker_.OnProcessEnd(slot.place.disk);
}

void ChunkCluster::LoseServer(size_t number) {
  ServerSlot& slot = servers_[number];
  Trace(absl::StrCat("lose ", slot.place.name));
  slot.process.reset();
  slot.fs->EndProcess();
  slot.lost = true;
  checker_.LoseDisk(slot.place.disk);
  sim_.At(absl::Milliseconds(rng().Below(20'000)),
          [this, id = slot.server_id] { shardctl_.SetState(id, v1::SERVER_STATE_REMOVED); });
}

void ChunkCluster::SetDraining(size_t number, bool draining) {
  if (servers_[number].lost) {
    return;
  }
  Trace(absl::StrCat(draining ? "drain " : "undrain ", servers_[number].place.name));
  shardctl_.SetState(servers_[number].server_id,
                     draining ? v1::SERVER_STATE_DRAINING : v1::SERVER_STATE_ACTIVE);
}

bool ChunkCluster::SayLate(size_t number) {
  const auto& boots = spoken_[servers_[number].server_id];
  const size_t leader = SomeLeader();
  if (boots.size() < 2 || masters_[leader].impostor) {
    return false;
  }
  const auto old =
      std::next(boots.begin(), static_cast<std::ptrdiff_t>(rng().Below(boots.size() - 1)));
  Trace(absl::StrCat("boot ", old->first, " of ", servers_[number].place.name, " speaks"));
  streams_.SayLate(servers_[number].place.node, kCluster, masters_[leader].place.address,
                   old->second);
  return true;
}

// --- running ------------------------------------------------------------------------------------

void ChunkCluster::StartClients() {
  for (const auto& client : clients_) {
    client->Start();
  }
}

void ChunkCluster::StartMoving() {
  moving_ = true;
  sim_.At(absl::Milliseconds(rng().Between(10, profile_.stripes ? 3000 : 800)), [this] {
    if (moving_) {
      MoveSomething();
      StartMoving();
    }
  });
}

void ChunkCluster::AskRebalance(bool start) {
  for (MasterSlot& slot : masters_) {
    if (slot.process != nullptr && slot.process->leads() && !slot.impostor) {
      slot.process->AskRebalance(start);
    }
  }
}

void ChunkCluster::OnCommit(size_t group, RaftIndex index, absl::string_view command) {
  Trace(absl::StrCat("commit ", index.value(), " ", ComputeCrc32c(command).value));
  for (const auto& [handle, server] : checker_.OnCommit(group, index, command)) {
    for (size_t number = 0; number < servers_.size() && on_trim_; ++number) {
      if (checker_.ServerOn(disk_id(number)) == server) {
        on_trim_(handle, number);
      }
    }
  }
}

void ChunkCluster::MoveSomething() {
  const std::optional<ChunkHandle> handle = checker_.SomeChunk();
  const int registered = shardctl_.registry().servers_size();
  if (!handle.has_value() || registered == 0) {
    return;
  }
  master::CopyTask task;
  task.handle = *handle;
  task.target = ServerIndex(static_cast<uint32_t>(rng().Between(1, registered)));
  const master::ServerList logged = checker_.log().StoredChunk(*handle)->LoggedServers();
  if (!logged.empty() && !rng().OneIn(3)) {
    task.trim_from = logged[rng().Below(logged.size())];
  }
  for (MasterSlot& slot : masters_) {
    if (slot.process != nullptr && slot.process->leads() && !slot.impostor) {
      slot.process->OfferCopy(
          task, [this](const absl::Status& status) { copies_done_ += status.ok() ? 1 : 0; });
    }
  }
}

bool ChunkCluster::RunUntil(const std::function<bool()>& done, absl::Duration limit) {
  bool finished = false;
  sim_.RunUntilTrue(
      [&] {
        checker_.AfterStep();
        if (!violation().empty()) {
          return true;
        }
        finished = done();
        return finished;
      },
      limit);
  return finished;
}

uint64_t ChunkCluster::puts() const {
  uint64_t puts = 0;
  for (const auto& client : clients_) {
    puts += client->puts();
  }
  return puts;
}

bool ChunkCluster::AllQuiet() const {
  return std::all_of(clients_.begin(), clients_.end(),
                     [](const auto& client) { return client->idle(); });
}

void ChunkCluster::ReadEverything() {
  for (const auto& client : clients_) {
    std::optional<std::string> missing;
    // These servers serve no views, so a damaged member is readable only once it has been rebuilt.
    const int tries_max = checker_.LoggedBundles().empty() ? 1 : 5;
    for (int tries = 0; tries < tries_max && missing != ""; ++tries) {
      if (std::exchange(missing, std::nullopt).has_value()) RunFor(absl::Seconds(20));
      client->ReadAll([&](std::string problems) { missing = std::move(problems); });
      if (!RunUntil([&] { return missing.has_value(); }, absl::Minutes(1))) break;
    }
    if (missing != "" && violation().empty()) {
      checker_.Violate(absl::StrCat("I7: not readable: ", missing.value_or("no answer")));
    }
  }
}

void ChunkCluster::AwaitReports() {
  const auto reported = [this] {
    const std::optional<size_t> number = group_of(0).leader();
    SimMaster* const leader = number.has_value() ? master(*number) : nullptr;
    if (leader == nullptr || !leader->leads()) return false;
    master::Leader& state = *leader->member().leader();
    const std::vector<ShardId>& shards = state.catalog().owned_shards();
    return !shards.empty() && std::all_of(shards.begin(), shards.end(), [&](ShardId shard) {
      return state.fleet.IsSettled(shard);
    });
  };
  if (!RunUntil(reported, kReportsLimit) && violation().empty()) {
    checker_.Violate("I7: servers that nothing happens to are not heard in full");
  }
}

void ChunkCluster::Converge(const std::function<void()>& when_up) {
  Trace("converge");
  moving_ = false;
  network_.Heal();
  network_.profile() = ChunkNetwork::Profile();
  network_.profile().loss_per_mille = 0;
  network_.profile().stragglers = false;
  for (size_t i = 0; i < masters_.size(); ++i) {
    EndImpostor(i);
    if (masters_[i].process == nullptr) {
      StartMaster(i);
    }
    masters_[i].process->process().Resume();
    if (profile_.real_logs) {
      raft_group(i)->SetRoom(member_of(i), std::nullopt);
      raft_group(i)->SetLatency(member_of(i), absl::Milliseconds(5));
    } else {
      // Whoever ran the wrong master made the servers heed its term; restarts get the group above it.
      group_log(i)->RaiseTerm(impostor_term_);
      group_log(i)->SetBeliefMax(absl::Milliseconds(200));
    }
  }
  for (const auto& group : groups_) {
    group->ForceElection();
  }
  for (size_t i = 0; i < servers_.size(); ++i) {
    ServerSlot& slot = servers_[i];
    if (slot.lost) {
      continue;
    }
    slot.fs->SetSpace(uint64_t{1} << 40);
    SetDraining(i, false);
    if (slot.process != nullptr && !slot.process->store()->healthy()) {
      KillServer(i, /*power_loss=*/false);
    }
    if (slot.process == nullptr) {
      StartServer(i);
    }
    slot.process->process().Resume();
    slot.process->SetDiskDelay(absl::Milliseconds(5));
  }
  for (const auto& client : clients_) {
    client->Stop();
  }
  if (!RunUntil([this] { return AllQuiet(); }, kQuietLimit) && violation().empty()) {
    checker_.Violate("I7: a client does not come to rest");
  }
  for (const auto& client : clients_) {
    client->CheckKeys();
  }
  std::string unfinished;
  const absl::Duration end = sim_.SteadyNow().SinceOrigin() + kConvergeLimit;
  while (violation().empty()) {
    if (when_up != nullptr) when_up();
    RunFor(absl::Seconds(2));
    std::map<DiskId, std::string> zones;
    for (const ServerSlot& slot : servers_) {
      zones[slot.place.disk] = slot.place.zone;
    }
    unfinished = checker_.Unfinished() + checker_.Unspread(zones) +
                 checker_.Unprotected(shardctl_.registry(), zones);
    for (const auto& [shard, migration] : controllers_.table().migrations()) {
      absl::StrAppend(&unfinished, "\n  on its way: ", migration.ShortDebugString());
    }
    if (unfinished.empty() || sim_.SteadyNow().SinceOrigin() > end) {
      break;
    }
  }
  if (!unfinished.empty() && violation().empty()) {
    checker_.Violate(absl::StrCat("I7: does not converge:", unfinished));
  }
  CheckMembersEqual();
  if (violation().empty()) {
    ReadEverything();
  }
}

}  // namespace ballast::testing
