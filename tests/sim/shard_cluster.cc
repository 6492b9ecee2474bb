// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/shard_cluster.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/crc.h"
#include "common/routing/shard_router.h"
#include "common/store/table_directory.h"
#include "common/types/error.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/memory_store.h"
#include "tests/support/version_model.h"

namespace ballast::testing {
namespace {

using master::mlog::Command;
using master::mlog::Result;

constexpr absl::Duration kCallTimeout = absl::Milliseconds(400);
constexpr absl::Duration kConvergeMax = absl::Seconds(120);

GroupId IdOf(size_t group) { return GroupId(static_cast<uint32_t>(group + 1)); }
size_t IndexOf(GroupId group) { return group.value() - 1; }

std::vector<GroupMembers> GroupsOf(size_t count) {
  std::vector<GroupMembers> groups;
  for (size_t g = 0; g < count; ++g) {
    groups.push_back({.group = IdOf(g), .masters = {{NodeId(1), absl::StrCat("group", g, ":1")}}});
  }
  return groups;
}

}  // namespace

// One master process.
class ShardCluster::Node {
 public:
  Node(ShardCluster& cluster, size_t group, size_t member, GroupLog& log)
      : cluster_(cluster),
        executor_(cluster.sim_.MakeExecutor()),
        peers_(*executor_, cluster.sim_.rng(), cluster.controllers_, cluster.PeerNetwork()),
        machine_(IdOf(group), cluster.profile_.shards, MemoryOpener()),
        member_(*executor_, cluster.sim_, machine_,
                {.cluster_id = "simulated",
                 .seed = cluster.sim_.rng().Next(),
                 .repair = {},
                 .peers = &peers_,
                 .image_piece_bytes = cluster.sim_.rng().Between(100, 10'000)}) {
    machine_.UseTables(
        std::make_shared<store::TableDirectory>(fs_, store::TableDirectory::Options{.path = "/"}));
    log_ = log.Open(member, *executor_, nullptr, machine_);
    executor_->Post([this] {
      member_.Attach(log_.get());
      log_->SetRoleObserver(
          [this](const ReplicatedLog::State& state) { member_.OnRole(state, ""); });
      Poll();
    });
  }

  master::Member& member() { return member_; }
  master::MasterMachine& machine() { return machine_; }
  ReplicatedLog& log() { return *log_; }
  Executor& executor() { return *executor_; }

 private:
  void Poll() {
    machine_.Sweep();
    while (!cluster_.Lost() && cluster_.controllers_.Advance(config_)) {
      member_.OnConfiguration(config_);
    }
    executor_->RunAfter(absl::Milliseconds(cluster_.sim_.rng().Between(5, 150)),
                        [this] { Poll(); });
  }

  ShardCluster& cluster_;
  std::unique_ptr<Executor> executor_;
  SimPeers peers_;
  MemFileSystem fs_;  // stays empty: this log takes images, not checkpoints
  master::MasterMachine machine_;
  master::Member member_;
  std::unique_ptr<ReplicatedLog> log_;
  ShardConfig config_;
};

struct ShardCluster::Group {
  explicit Group(const master::MasterMachine& committed) : truth(committed) {}
  std::unique_ptr<GroupLog> log;
  std::vector<std::unique_ptr<Node>> nodes;  // null: not running
  const master::MasterMachine& truth;        // has applied what is committed
};

struct ShardCluster::Client {
  size_t number = 0;
  std::map<std::string, std::string> values;  // of its keys, as acknowledged
  std::map<ShardId, VersionModel> versions;
  std::map<ShardId, uint64_t> sessions;
  std::map<ShardId, GroupId> routes;  // learned from hints
  uint64_t sequence = 0;
  // The call under way.
  bool busy = false;
  uint64_t attempt = 0;
  Command command;
  std::string key;
  std::string value;
};

SimPeers::Network ShardCluster::PeerNetwork() {
  const SimPeers::Link link = [this](std::function<void()> task) {
    if (!Lost()) sim_.At(Delay(), std::move(task));
  };
  const auto to_group = [this, link](GroupId group, const SimPeers::AtMaster& task) {
    // As a rule the caller knows who leads.
    const size_t any = sim_.rng().Below(profile_.members);
    const size_t member =
        sim_.rng().OneIn(10) ? any : groups_[IndexOf(group)]->log->leader().value_or(any);
    Send(IndexOf(group), member, [task, link](Node& node) { task(node.member(), link); });
  };
  return {to_group, link, link};
}

// --- the cluster ---------------------------------------------------------------------------------

ShardCluster::ShardCluster(uint64_t seed, const Profile& profile)
    : seed_(seed),
      profile_(profile),
      sim_(seed),
      logs_(profile.groups, profile.shards),
      controllers_(sim_, profile.shards, GroupsOf(profile.groups),
                   [this](const std::string& what) { Violate(what); }) {
  for (size_t g = 0; g < profile.groups; ++g) {
    groups_.push_back(std::make_unique<Group>(logs_.of_group(g)));
    Group& group = *groups_.back();
    group.log = std::make_unique<GroupLog>(
        sim_, profile.members,
        GroupLog::World{
            .runs = [this, g](size_t member) { return groups_[g]->nodes[member] != nullptr; },
            .converse = [](size_t, size_t) { return true; },
            .on_commit = [this, g](
                             RaftIndex index,
                             const GroupLog::Entry& entry) { OnCommit(g, index, entry.command); }});
    group.nodes.resize(profile.members);
    for (size_t member = 0; member < profile.members; ++member) {
      Start(g, member);
    }
  }
  for (size_t i = 0; i < profile.clients; ++i) {
    clients_.push_back(std::make_unique<Client>());
    clients_.back()->number = i;
    Begin(*clients_.back());
  }
}

ShardCluster::~ShardCluster() {
  for (size_t g = 0; g < groups_.size(); ++g) {
    for (size_t member = 0; member < profile_.members; ++member) {
      Stop(g, member);
    }
  }
}

void ShardCluster::Start(size_t group, size_t member) {
  groups_[group]->nodes[member] =
      std::make_unique<Node>(*this, group, member, *groups_[group]->log);
}

void ShardCluster::Stop(size_t group, size_t member) { groups_[group]->nodes[member].reset(); }

absl::Duration ShardCluster::Delay() {
  const absl::Duration most = sim_.rng().OneIn(30) ? 20 * profile_.delay_max : profile_.delay_max;
  return absl::Microseconds(50 + sim_.rng().Below(absl::ToInt64Microseconds(most) + 1));
}

bool ShardCluster::Lost() { return !calm_ && sim_.rng().Below(1000) < profile_.loss_per_mille; }

void ShardCluster::Send(size_t group, size_t member, const std::function<void(Node&)>& task) {
  if (sim_.rng().OneIn(20)) {  // it comes once more, when the shard may be moving again
    sim_.At(absl::Milliseconds(sim_.rng().Below(8000)), [=, this] { Send(group, member, task); });
  }
  if (Lost()) {
    return;
  }
  sim_.At(Delay(), [this, group, member, task] {
    if (Node* const node = groups_[group]->nodes[member].get()) {
      node->executor().Post([node, task] { task(*node); });
    }
  });
}

// --- oracles -------------------------------------------------------------------------------------

void ShardCluster::Violate(const std::string& what) {
  if (violation_.empty()) {
    violation_ = absl::StrCat("seed ", seed_, " at ",
                              absl::FormatDuration(sim_.SteadyNow().SinceOrigin()), ": ", what);
  }
}

void ShardCluster::OnCommit(size_t group, RaftIndex index, const std::string& command) {
  master::mlog::Entry entry;
  CHECK(entry.ParseFromString(command));
  for (const Command& one : entry.commands()) committed_steps_.insert(one.op_case());
  if (const std::string broken = logs_.Apply(group, index, command); !broken.empty()) {
    Violate(broken + States());
  }
}

std::string ShardCluster::States() const {
  std::string text =
      absl::StrCat("; configuration ", controllers_.table().current_version().value(), ", ",
                   controllers_.table().migrations().size(), " shards moving");
  for (const auto& group : groups_) {
    absl::StrAppend(&text, "; group ", group->truth.group().value(), " at ",
                    group->truth.config_version().value(), ":");
    group->truth.ForEachShard([&](const master::Shard& shard) {
      absl::StrAppend(&text, " ", shard.id().value(), "=", shard.state(),
                      shard.move().peer.value() == 0 ? "" : "*");
    });
  }
  return text;
}

// --- clients -------------------------------------------------------------------------------------

void ShardCluster::Begin(Client& client) {
  client.busy = false;
  if (calm_) {
    return;
  }
  sim_.At(absl::Microseconds(sim_.rng().Below(20'000)), [this, &client] {
    client.busy = true;
    client.key = absl::StrCat("client", client.number, "/", sim_.rng().Below(4));
    const ShardId shard = ShardOfKey(client.key, profile_.shards);
    client.command.Clear();
    client.command.set_shard(shard.value());
    if (!client.sessions.contains(shard)) {
      client.command.mutable_open_session();
    } else if (!profile_.versions && sim_.rng().OneIn(3)) {
      Read(client);
      return;
    } else {
      if (profile_.versions) {
        client.command.MergeFrom(client.versions[shard].Next(sim_.rng(), client.key, NowMs()));
      }
      client.value = absl::StrCat("v", next_value_++);
      auto& request = *client.command.mutable_request();
      request.set_session_id(client.sessions[shard]);
      request.set_sequence(++client.sequence);
      request.set_first_incomplete(client.sequence);
      request.set_fingerprint(static_cast<uint32_t>(client.sequence));
      if (profile_.versions) return Try(client);
      auto& put = *client.command.mutable_put_inline();
      put.set_key(client.key);
      put.set_value(client.value);
      put.set_crc32c(ComputeCrc32c(client.value).value);
    }
    Try(client);
  });
}

GroupId ShardCluster::RouteOf(const Client& client, ShardId shard) const {
  const auto route = client.routes.find(shard);
  return route != client.routes.end() ? route->second
                                      : controllers_.current().owners[shard.value()];
}

// The same command until there is a definite answer.
void ShardCluster::Try(Client& client) {
  const uint64_t attempt = ++client.attempt;
  const ShardId shard(client.command.shard());
  const GroupId group = RouteOf(client, shard);
  const auto answer = [this, &client, attempt](absl::StatusOr<Result> result) {
    if (!Lost()) {
      sim_.At(Delay(), [this, &client, attempt, result] { Answered(client, attempt, result); });
    }
  };
  Send(IndexOf(group), sim_.rng().Below(profile_.members),
       [command = client.command, answer](Node& node) {
         if (node.member().leader() == nullptr) {
           answer(NotLeaderError(""));
         } else if (const auto serving = node.machine().Serving(ShardId(command.shard()));
                    !serving.ok()) {
           answer(serving.status());
         } else {
           node.member().proposer().Propose(command, answer);
         }
       });
  sim_.At(kCallTimeout, [this, &client, attempt] {
    Answered(client, attempt, absl::DeadlineExceededError("silence"));
  });
}

void ShardCluster::FollowHint(Client& client, ShardId shard, const absl::Status& status) {
  const auto detail = DetailOf(status);
  if (detail.has_value() && detail->reason() == v1::REASON_WRONG_GROUP) {
    client.routes.erase(shard);
    if (detail->serving_group() != 0) {
      client.routes[shard] = GroupId(detail->serving_group());
    }
  }
}

void ShardCluster::Answered(Client& client, uint64_t attempt,
                            const absl::StatusOr<Result>& result) {
  if (client.attempt != attempt) {
    return;
  }
  const ShardId shard(client.command.shard());
  absl::Status status = result.ok() ? master::ToStatus(*result) : result.status();
  const bool locked = ReasonOf(status) == v1::REASON_OBJECT_LOCKED;
  if (profile_.versions && client.command.has_request() &&
      (status.ok() || locked || absl::IsNotFound(status))) {
    ++client.attempt;
    ++(locked ? lock_refusals_ : writes_);
    const std::string broken = client.versions[shard].Check(client.command, *result, NowMs());
    if (!broken.empty()) Violate(absl::StrCat(client.key, ": ", broken, States()));
    return Begin(client);
  }
  if (!status.ok()) {
    if (!absl::IsUnavailable(status) && !absl::IsDeadlineExceeded(status) &&
        ReasonOf(status) != v1::REASON_WRONG_GROUP && ReasonOf(status) != v1::REASON_OVERLOADED) {
      Violate(absl::StrCat("a client got ", status.ToString(), States()));
    }
    FollowHint(client, shard, status);
    ++client.attempt;
    sim_.At(absl::Milliseconds(sim_.rng().Between(1, 30)), [this, &client] { Try(client); });
    return;
  }
  ++client.attempt;
  if (client.command.has_open_session()) {
    client.sessions[shard] = result->session_id();
  } else {
    ++writes_;
    client.values[client.key] = client.value;
    const auto [it, added] =
        given_out_.emplace(std::pair(shard.value(), result->generation()), client.value);
    if (!added) {
      Violate(absl::StrCat("generation ", result->generation(), " of shard ", shard.value(),
                           " was given to two writes"));
    }
  }
  Begin(client);
}

void ShardCluster::Read(Client& client) {
  const uint64_t attempt = ++client.attempt;
  const ShardId shard(client.command.shard());
  const GroupId group = RouteOf(client, shard);
  const auto answer = [this, &client, attempt, shard](absl::StatusOr<std::string> value) {
    sim_.At(Delay(), [this, &client, attempt, shard, value] {
      if (client.attempt != attempt) {
        return;
      }
      ++client.attempt;
      if (!value.ok()) {
        FollowHint(client, shard, value.status());
      } else if (++reads_, *value != client.values[client.key]) {
        Violate(absl::StrCat(client.key, " was read as '", *value, "' after '",
                             client.values[client.key], "' was acknowledged", States()));
      }
      Begin(client);
    });
  };
  Send(IndexOf(group), sim_.rng().Below(profile_.members), [key = client.key, answer](Node& node) {
    if (node.member().leader() == nullptr) {
      answer(NotLeaderError(""));
      return;
    }
    node.log().ReadBarrier([&node, key, answer](const absl::Status& barrier) {
      if (!barrier.ok()) {
        answer(barrier);
        return;
      }
      const auto object = node.machine().FindObject(key);
      if (ReasonOf(object.status()) == v1::REASON_OBJECT_NOT_FOUND) {
        answer(std::string());
      } else if (object.ok()) {
        answer(std::string((*object)->inline_data()));
      } else {
        answer(object.status());
      }
    });
  });
  sim_.At(3 * kCallTimeout, [this, &client, attempt] {
    if (client.attempt == attempt) {
      ++client.attempt;
      Begin(client);
    }
  });
}

void ShardCluster::CheckVersions(const Client& client) {
  for (const auto& [shard, model] : client.versions) {
    if (const std::string broken = model.Compare(*logs_.FindShard(shard)); !broken.empty())
      Violate(broken);
  }
}

// --- faults --------------------------------------------------------------------------------------

void ShardCluster::OneFault() {
  Group& group = *groups_[sim_.rng().Below(groups_.size())];
  const size_t index = IndexOf(group.truth.group());
  const size_t member =
      sim_.rng().OneIn(2) ? group.log->leader().value_or(0) : sim_.rng().Below(profile_.members);
  switch (sim_.rng().Below(5)) {
    case 0:
      group.log->ForceElection();
      break;
    case 1:
      if (group.nodes[member] != nullptr) {
        group.log->TakeSnapshotOf(member);
      }
      break;
    case 2:
    case 3:
      if (group.nodes[member] != nullptr) {
        Stop(index, member);
      }
      break;
    default:
      sim_.rng().OneIn(4) ? controllers_.FailAtRandom() : controllers_.ChangeAtRandom();
      break;
  }
  for (size_t m = 0; m < profile_.members; ++m) {
    if (group.nodes[m] == nullptr && sim_.rng().OneIn(2)) {
      Start(index, m);
    }
  }
}

void ShardCluster::RunFaults(absl::Duration span) {
  const absl::Duration end = sim_.SteadyNow().SinceOrigin() + span;
  while (sim_.SteadyNow().SinceOrigin() < end && violation_.empty()) {
    sim_.RunFor(absl::Milliseconds(sim_.rng().Between(5, 400)));
    if (sim_.rng().OneIn(3)) {
      controllers_.ChangeAtRandom();
    } else {
      OneFault();
    }
  }
}

bool ShardCluster::CrashAt(Command::OpCase step, size_t group, absl::Duration down) {
  sim_.RunFor(absl::Seconds(4));
  committed_steps_.clear();
  controllers_.Join(1);
  const bool came =
      sim_.RunUntilTrue([&] { return committed_steps_.contains(step); }, absl::Seconds(20));
  for (size_t member = 0; member < profile_.members; ++member) Stop(group, member);
  sim_.RunFor(down);
  return came;
}

void ShardCluster::SetFeatureLevel(size_t group, FeatureLevel level) {
  groups_[group]->log->SetFeatureLevel(level);
}

void ShardCluster::Converge() {
  calm_ = true;
  for (size_t g = 0; g < groups_.size(); ++g) {
    for (size_t m = 0; m < profile_.members; ++m) {
      if (groups_[g]->nodes[m] == nullptr) {
        Start(g, m);
      }
    }
  }
  const auto at_home = [this] {
    const ShardConfig& config = controllers_.current();
    bool good =
        controllers_.table().migrations().empty() &&
        std::none_of(clients_.begin(), clients_.end(), [](const auto& c) { return c->busy; });
    for (const auto& group : groups_) {
      good = good && group->truth.config_version() == config.version;
      group->truth.ForEachShard([&](const master::Shard& shard) {
        const bool ours = config.owners[shard.id().value()] == group->truth.group();
        good = good && shard.owned() == ours && shard.move().peer.value() == 0 &&
               (ours || shard.objects().size() + shard.sessions().size() == 0);
      });
    }
    return good;
  };
  if (violation_.empty() && !sim_.RunUntilTrue(at_home, kConvergeMax)) {
    Violate("does not converge" + States());
  }
  if (!violation_.empty()) {
    return;
  }
  if (profile_.versions) {
    for (const auto& client : clients_) CheckVersions(*client);
    return;
  }
  std::map<uint32_t, uint64_t> given_out;
  for (const auto& [place, value] : given_out_) {
    ++given_out[place.first];
  }
  for (const auto& group : groups_) {
    group->truth.ForEachShard([&](const master::Shard& shard) {
      if (shard.owned() && shard.last_generation() != given_out[shard.id().value()]) {
        Violate(absl::StrCat("shard ", shard.id().value(), " executed ", shard.last_generation(),
                             " writes of ", given_out[shard.id().value()]));
      }
    });
  }
  for (const auto& client : clients_) {
    for (const auto& [key, value] : client->values) {
      const ShardId shard = ShardOfKey(key, profile_.shards);
      const GroupId owner = controllers_.current().owners[shard.value()];
      const auto object = groups_[IndexOf(owner)]->truth.FindObject(key);
      if (value.empty()) {  // read, and never written
        continue;
      }
      if (!object.ok() || (*object)->inline_data() != value) {
        Violate(absl::StrCat(key, " is not '", value, "' in the end"));
      }
    }
  }
}

}  // namespace ballast::testing
