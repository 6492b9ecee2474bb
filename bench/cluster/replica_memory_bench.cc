// SPDX-License-Identifier: Apache-2.0
// Memory of a leader for each chunk: fills a master's replicated state, in this process, with
// objects of 1,000 chunks by the commands that clients' requests become, and its replica map with
// full lists of three servers that hold every chunk; reads the resident size at two fillings. What
// is between the two is the cost of a chunk, keys and all. With --erasure the chunks are stripes,
// with a server for each fragment. Also reports the CPU time of the work that visits every chunk.
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/crc.h"
#include "common/cli/command_line.h"
#include "common/routing/replica_digest.h"
#include "common/routing/shard_router.h"
#include "common/types/chunks/stripe.h"
#include "protos/internal/master_log.pb.h"
#include "services/master/fleet/replica_map.h"
#include "services/master/maintenance/repair/repair_queue.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {
namespace {

constexpr uint32_t kShards = 256;
constexpr uint64_t kChunksOfObject = 1000;
constexpr uint64_t kSealed = 250;
constexpr uint32_t kLengthBytes = 1 << 20;
constexpr uint32_t kServers = 3;

uint64_t ResidentBytes() {
  std::ifstream status("/proc/self/status");
  std::string line;
  while (std::getline(status, line)) {
    if (line.rfind("VmRSS:", 0) == 0) {
      return std::stoull(line.substr(6)) * 1024;
    }
  }
  return 0;
}

double CpuSeconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

class Leader {
 public:
  explicit Leader(ErasureProfile profile)
      : profile_(profile), machine_(GroupId(1), kShards), catalog_(machine_), replicas_(catalog_) {
    mlog::Command configuration;
    configuration.mutable_apply_configuration()->set_version(1);
    for (uint32_t shard = 0; shard < kShards; ++shard) {
      configuration.mutable_apply_configuration()->add_shard_owner(1);
    }
    Apply(configuration);
    catalog_.Invalidate();
    for (uint32_t shard = 0; shard < kShards; ++shard) {
      mlog::Command open;
      open.set_shard(shard);
      open.mutable_open_session();
      sessions_.push_back({Apply(open).session_id(), 0});
    }
  }

  void AddObject(uint64_t number) {
    const std::string key = absl::StrCat("object/", number);
    const ShardId shard = ShardOfKey(key, kShards);
    mlog::Command begin = Request(shard);
    begin.mutable_begin_write()->set_key(key);
    begin.mutable_begin_write()->set_wanted_replicas(kServers);
    begin.mutable_begin_write()->set_required_replicas(1);
    begin.mutable_begin_write()->set_expiry_ms(3600'000);
    const uint64_t draft = Apply(begin).draft_id();
    Crc32c crc;
    for (uint64_t position = 0; position < kChunksOfObject; position += kSealed) {
      mlog::Command allocate = Request(shard);
      allocate.mutable_allocate_chunks()->set_draft_id(draft);
      allocate.mutable_allocate_chunks()->set_chunk_count(kSealed);
      if (profile_.coded()) {
        allocate.mutable_allocate_chunks()->set_fragment_count(kSealed * profile_.fragments());
      }
      Seal(shard, draft, position, Apply(allocate), crc);
    }
    mlog::Command commit = Request(shard);
    commit.mutable_commit()->set_key(key);
    commit.mutable_commit()->set_draft_id(draft);
    commit.mutable_commit()->set_size_bytes(kChunksOfObject * kLengthBytes);
    commit.mutable_commit()->set_chunk_count(kChunksOfObject);
    commit.mutable_commit()->set_crc32c(crc.value);
    Apply(commit);
  }

  // All servers list all they hold. Returns the leader's CPU seconds.
  double Report() {
    double seconds = 0;
    for (uint32_t server = 1; server <= servers(); ++server) {
      for (uint32_t shard = 0; shard < kShards; ++shard) {
        v1::ShardReport list;
        ReplicaDigest digest;
        list.set_shard(shard);
        list.set_full_begin(true);
        list.set_full_end(true);
        catalog_.chunks(ShardId(shard))
            ->ForEach(0, ChunkHandle::kSequenceMax, [&](uint64_t sequence, const ChunkRecord& r) {
              if (r.FlagsOf(ServerIndex(server)) == 0) return;
              const ChunkHandle handle(ShardId(shard), sequence);
              v1::ReplicaReport& replica = *list.add_replicas();
              replica.set_handle(handle.value());
              replica.set_length_bytes(r.length_bytes());
              replica.set_crc32c(r.crc32c().value);
              digest.Add(handle, {r.length_bytes(), r.crc32c().value, false});
            });
        list.set_digest(digest.value());
        list.set_replica_count(static_cast<uint64_t>(list.replicas_size()));
        ReplicaMap::Cursor cursor;
        int64_t work = ReplicaMap::kNoBound;
        const double begin = CpuSeconds();
        CHECK_OK(replicas_.Ingest(ServerIndex(server), list, cursor, work, SteadyTime()).status());
        seconds += CpuSeconds() - begin;
        CHECK(replicas_.IsComplete(ServerIndex(server), ShardId(shard)));
      }
    }
    return seconds;
  }

  // CPU seconds for one pass of the repair planner.
  double Walk() {
    std::vector<ServerView> all(servers());
    for (uint32_t i = 0; i < servers(); ++i) {
      all[i].server = ServerIndex(i + 1);
      all[i].live = all[i].alive = all[i].accepts = true;
    }
    const ClusterView view(all);
    ShardReports reports;
    const auto reports_of = [&](ShardId shard) {
      reports = {&replicas_.KnownServers(shard), nullptr, catalog_.chunks(shard)};
      return &reports;
    };
    const double begin = CpuSeconds();
    RepairQueue().Step({catalog_, view, reports_of}, SIZE_MAX);
    return CpuSeconds() - begin;
  }

  // CPU seconds for writing the images of all shards, and for loading them.
  std::pair<double, double> SaveAndLoad() const {
    std::pair<double, double> seconds;
    for (uint32_t shard = 0; shard < kShards; ++shard) {
      const double begin = CpuSeconds();
      const std::string image = machine_.TakeImage(ImageNameOfShard(ShardId(shard)));
      const double saved = CpuSeconds();
      CHECK_OK(Shard::Import(ShardId(shard), kShards, image).status());
      seconds.first += saved - begin;
      seconds.second += CpuSeconds() - saved;
    }
    return seconds;
  }

  uint32_t servers() const { return profile_.coded() ? profile_.fragments() : kServers; }
  uint64_t chunks() const { return machine_.Count().chunks; }

 private:
  struct Session {
    uint64_t id = 0;
    uint64_t sequence = 0;
  };
  mlog::Command Request(ShardId shard) {
    Session& session = sessions_[shard.value()];
    mlog::Command command;
    command.set_shard(shard.value());
    command.mutable_request()->set_session_id(session.id);
    command.mutable_request()->set_sequence(++session.sequence);
    command.mutable_request()->set_first_incomplete(session.sequence);
    return command;
  }
  void Seal(ShardId shard, uint64_t draft, uint64_t position, const mlog::Result& handles,
            Crc32c& crc) {
    mlog::Command seal = Request(shard);
    seal.mutable_seal_chunks()->set_draft_id(draft);
    for (uint64_t i = 0; i < kSealed; ++i) {
      const ChunkHandle handle(shard, handles.allocated().first_sequence() + i);
      const Crc32c own{static_cast<uint32_t>(handle.value() * 2654435761u)};
      mlog::SealedChunk& chunk = *seal.mutable_seal_chunks()->add_chunks();
      chunk.set_handle(handle.value());
      chunk.set_position(position + i);
      chunk.set_length_bytes(kLengthBytes);
      chunk.set_crc32c(own.value);
      for (uint32_t server = 1; server <= servers(); ++server) {
        chunk.add_server_indexes(server);
      }
      if (profile_.coded()) MakeStripe(handles.fragments().first_sequence() + i * servers(), chunk);
      crc = ConcatCrc32c(crc, Crc32c{chunk.crc32c()}, kLengthBytes);
    }
    Apply(seal);
  }
  void MakeStripe(uint64_t first_fragment, mlog::SealedChunk& chunk) const {
    mlog::SealedStripe& stripe = *chunk.mutable_stripe();
    profile_.CopyTo(*stripe.mutable_layout());
    stripe.mutable_layout()->set_first_fragment(first_fragment);
    stripe.mutable_server_indexes()->Swap(chunk.mutable_server_indexes());
    for (uint32_t i = 0; i < servers(); ++i) stripe.add_crc32c(chunk.crc32c() + i);
    chunk.set_crc32c(CombineFragments({profile_, kLengthBytes}, stripe.crc32c()));
  }
  mlog::Result Apply(const mlog::Command& command) {
    mlog::Entry entry;
    entry.set_stamp_ms(1000);
    *entry.add_commands() = command;
    mlog::EntryResult result;
    CHECK(result.ParseFromString(machine_.Apply(RaftIndex(++index_), entry.SerializeAsString())));
    CHECK_EQ(result.results(0).code(), 0u) << result.results(0).text();
    return result.results(0);
  }

  const ErasureProfile profile_;
  MasterMachine machine_;
  MachineCatalog catalog_;
  ReplicaMap replicas_;
  std::vector<Session> sessions_;
  uint64_t index_ = 0;
};

int Main(int argc, char** argv) {
  uint64_t few = 1'000'000;
  uint64_t many = 10'000'000;
  std::string erasure;
  CommandLine line("replica_memory_bench", "Memory of a leader for each chunk.", "BALLAST_BENCH");
  line.global()
      .String("--erasure", &erasure, "Profile, such as 4+2 (default: three replicas).")
      .Uint("--few", &few, "Chunks at the first reading.")
      .Uint("--many", &many, "Chunks at the second one.");
  line.ParseOrExit(argc, argv);
  CHECK_LT(few, many);
  const auto profile = erasure.empty() ? ErasureProfile() : ErasureProfile::Parse(erasure);
  if (!profile.has_value()) {
    std::fputs(absl::StrCat("--erasure must be ", kErasureProfileRule, "\n").c_str(), stderr);
    return 2;
  }
  Leader leader(*profile);
  double report_seconds = 0;
  uint64_t objects = 0;
  const auto fill = [&](uint64_t chunks) {
    while (objects * kChunksOfObject < chunks) {
      leader.AddObject(objects++);
    }
    report_seconds = leader.Report();
    return ResidentBytes();
  };
  const uint64_t before = fill(few);
  const uint64_t after = fill(many);
  nlohmann::ordered_json out;
  out["chunks"] = leader.chunks();
  out["replicas"] = leader.chunks() * leader.servers();
  out["resident_few"] = before;
  out["resident_many"] = after;
  out["bytes_per_chunk"] =
      (static_cast<double>(after) - static_cast<double>(before)) / static_cast<double>(many - few);
  out["report_seconds"] = report_seconds;
  out["walk_seconds"] = leader.Walk();
  const auto [save_seconds, load_seconds] = leader.SaveAndLoad();
  out["save_seconds"] = save_seconds;
  out["load_seconds"] = load_seconds;
  std::printf("%s\n", out.dump().c_str());
  return 0;
}

}  // namespace
}  // namespace ballast::master

int main(int argc, char** argv) { return ballast::master::Main(argc, argv); }
