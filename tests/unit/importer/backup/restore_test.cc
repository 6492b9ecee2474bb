// SPDX-License-Identifier: Apache-2.0
#include "importer/backup/restore.h"

#include <map>

#include "absl/strings/match.h"
#include "common/base/uuid.h"
#include "common/raft/log/member_log.h"
#include "common/raft/log/raft_log.h"
#include "common/raft/storage/member_folder.h"
#include "common/security/security_directory.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/server_identity.h"
#include "tests/support/scaled.h"
#include "tests/support/sim_scheduler.h"
#include "tests/unit/importer/backup/sample_backup.h"

namespace ballast::backup {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// Two disks without metadata. Chunk 3 was deleted and chunk 9 written after the sample backup.
struct StoppedStore {
  StoppedStore() {
    EXPECT_OK(WriteSampleBackup(fs, "/backup"));
    options.now = kTaken;
    AddDisk("/d1", kCluster);
    AddDisk("/d2", kCluster);
    AddChunk("/d1", 1);
    AddChunk("/d2", 2);
    AddChunk("/d1", 9);
    AddChunk("/d2", 9);
  }
  void MakeDirectory(const std::string& path) {
    EXPECT_OK(fs.CreateDir(path));
    EXPECT_OK(fs.SyncDir(ParentPath(path)));
  }
  void Write(const std::string& path, absl::string_view content) {
    MakeDirectory(ParentPath(path));
    EXPECT_OK(WriteFileAtomically(fs, path, content));
  }
  void AddDisk(const std::string& disk, absl::string_view cluster) {
    MakeDirectory(disk);
    EXPECT_OK(chunkserver::FormatFolder(fs, disk + "/chunkserver", cluster, MakeUuid()));
    options.disks.push_back(disk);
  }
  void AddChunk(const std::string& disk, uint64_t handle) {
    Write(chunkserver::StoreLayout(disk + "/chunkserver").ChunkFile(ChunkHandle(handle)), "chunk");
  }
  static std::vector<std::string> OldFiles(const std::string& below) {
    std::vector<std::string> files;
    for (const char* disk : {"/d1", "/d2"}) {
      for (const char* name : {"/master/identity", "/shardctl/identity", "/mirror"}) {
        files.push_back(disk + below + name);
      }
    }
    return files;
  }
  void AddOldMetadata() {
    for (const std::string& path : OldFiles("")) Write(path, "old");
  }
  bool HasOldMetadata(const std::string& below = "") {
    const std::vector<std::string> files = OldFiles(below);
    return std::all_of(files.begin(), files.end(), [&](const std::string& path) {
      return ReadFile(fs, path).value_or("") == "old";
    });
  }
  bool Exists(const std::string& path) { return fs.Exists(path).value(); }
  std::map<std::string, std::string> Contents() {
    std::map<std::string, std::string> contents;
    for (const std::string& path : fs.Files()) {
      if (!absl::EndsWith(path, "/lock")) contents[path] = ReadFile(fs, path).value();
    }
    return contents;
  }

  absl::StatusOr<RestoreReport> Run() {
    ASSIGN_OR_RETURN(const auto file, fs.Open("/backup", OpenMode::kRead));
    return Restore(fs, *file, options);
  }
  void ExpectRefusal(const std::string& message) {
    const auto before = Contents();
    EXPECT_THAT(Run().status().ToString(), HasSubstr(message));
    EXPECT_EQ(Contents(), before);
  }

  // Recovers the log as its server does at a start.
  absl::Status Load(const std::string& service, StateMachine& machine) {
    ASSIGN_OR_RETURN(const auto member, MemberFolder::Open(fs, "/d1/" + service, service));
    RaftLogOptions log;
    log.cluster_id = member->identity().cluster_id;
    log.group = member->identity().group;
    log.self = member->identity().node;
    log.voters = {log.self};
    log.folder = member->log_folder();
    log.segment_bytes = KiB(64);
    testing::SimScheduler world(1);
    const auto executor = world.MakeExecutor();
    LoopbackTransport transport;
    return RaftLog::Open(log, world, *executor, *executor, *executor, fs, transport, machine)
        .status();
  }
  void ExpectRestored() {
    shardctl::ConfigMachine controller(1);
    ASSERT_OK(Load("shardctl", controller));
    EXPECT_EQ(controller.current_version(), ConfigVersion(1));
    ASSERT_OK(Load("master", masters));
    EXPECT_EQ(masters.Count().objects,
              options.drop_missing ? 3u : 4u);  // with the restore's record
    for (const char* path : {"/d1/mirror", "/d2/mirror", "/d2/master", "/d2/shardctl",
                             "/d1/restoring", "/d2/restoring"}) {
      EXPECT_FALSE(Exists(path)) << path;
    }
  }

  testing::MemFileSystem fs;
  RestoreOptions options;
  master::MasterMachine masters{GroupId(1), 1};
};

class RestoreTest : public ::testing::Test, public StoppedStore {
 protected:
  using StoppedStore::Run;
};

TEST_F(RestoreTest, MergedShardsKeepTheRulesOfTheirOwnGroups) {
  shardctl::ConfigMachine controller(2);
  for (const uint32_t id : {1U, 2U}) {
    v1::shardctl_log::Command join;
    v1::shardctl_log::Group& group = *join.mutable_join()->mutable_group();
    group.set_group_id(id);
    group.add_masters()->set_node_id(1);
    group.mutable_masters(0)->set_address(absl::StrCat("a:", id));
    controller.Apply(RaftIndex(id), join.SerializeAsString());
  }
  v1::shardctl_log::Image image;
  ASSERT_TRUE(image.ParseFromString(controller.TakeImage("controller")));
  image.mutable_cluster()->mutable_layout();
  const auto& owners = image.configurations().rbegin()->shard_owner();
  ASSERT_NE(owners[0], owners[1]);
  const auto fill = [&](BackupWriter& writer) -> absl::Status {
    RETURN_IF_ERROR(writer.AddGroup(SampleGroup(0, 2)));
    RETURN_IF_ERROR(writer.AddPiece("controller", image.SerializeAsString()));
    for (const uint32_t id : {1U, 2U}) {
      master::TestMachine group(2, /*owned=*/false, id);
      group.Configure({owners.begin(), owners.end()});
      v1::master_log::Command command;
      command.mutable_set_group_rules()->set_bucket(absl::StrCat("of", id));
      command.mutable_set_group_rules()->set_revision(2);
      command.mutable_set_group_rules()->set_versioning(v1::master_log::VERSIONING_ENABLED);
      group.Apply(command);
      RETURN_IF_ERROR(writer.AddGroup(SampleGroup(id, group.last_index)));
      for (const auto& [name, pieces] : group.machine.BeginAllImages()) {
        RETURN_IF_ERROR(writer.AddPiece(name, pieces->Next(SIZE_MAX)));
      }
    }
    return absl::OkStatus();
  };
  format::Header header = SampleHeader();
  header.set_shard_count(2);
  ASSERT_OK(WriteBackupFile(fs, "/backup", header, fill).status());
  ASSERT_OK(Run().status());
  master::MasterMachine merged(GroupId(1), 2);
  ASSERT_OK(Load("master", merged));
  ASSERT_EQ(merged.Count().shards, 2U);
  merged.ForEachShard([&](const master::Shard& shard) {
    EXPECT_EQ(shard.rules().size(), 1U);
    EXPECT_NE(shard.FindRules(absl::StrCat("of", owners[static_cast<int>(shard.id().value())])),
              nullptr);
  });
}

TEST_F(RestoreTest, RestoresAndReportsWhatChangedSinceTheBackup) {
  Write("/d2/mirror", "no metadata by itself");
  MakeDirectory("/empty");
  options.disks.insert(options.disks.begin(), "/empty");
  ASSERT_OK_AND_ASSIGN(const RestoreReport report, Run());
  EXPECT_EQ(report.objects, 3u);
  EXPECT_EQ(report.newer_chunks, 1u);
  EXPECT_THAT(report.missing_objects, ElementsAre("other"));
  EXPECT_THAT(report.moved_aside, ElementsAre("/d2/metadata.before-restore-1"));
  EXPECT_THAT(fs.List("/d1").value(), ElementsAre("chunkserver", "master", "shardctl"));
  fs.Crash(nullptr);
  ExpectRestored();
}

TEST_F(RestoreTest, BeginsANewEpochOfSessions) {
  ASSERT_OK(Run().status());
  ASSERT_OK(Load("master", masters));
  const auto* const record =
      masters.FindShard(ShardId(0))->objects().Find(".ballast/start/restore");
  ASSERT_NE(record, nullptr);
  const std::string expected = absl::StrCat(R"({"session_epoch":")", absl::ToUnixMicros(kTaken),
                                            R"(","unconfirmed":"true"})");
  EXPECT_EQ(record->size_bytes(), expected.size());
  EXPECT_EQ(record->crc32c().value, ComputeCrc32c(expected).value);
}

TEST_F(RestoreTest, WithSeparateTheDirectoryOfANodeKeepsItsIdAndAddress) {
  ASSERT_OK(security::SecurityStore::Open(fs, {"/d1/security"})
                .value()
                ->Update([](security::StoredSecurity& stored) {
                  stored.cluster_id = kCluster;
                  stored.node_id = 7;
                  stored.address = "host:7400";
                }));
  options.disks = {"/d1"};
  options.separate = true;
  ASSERT_OK_AND_ASSIGN(const RestoreReport report, Run());
  EXPECT_EQ(report.groups[0].node_id(), 7u);
  EXPECT_EQ(report.groups[0].address(), "host:7400");
}

TEST_F(RestoreTest, DropsMissingObjectsOnRequest) {
  options.drop_missing = true;
  ASSERT_OK(Run());
  ExpectRestored();
  EXPECT_FALSE(masters.FindObject("other").ok());
}

TEST_F(RestoreTest, OutranksHandlesAndFencesOfADiskWithADamagedIdentity) {
  constexpr uint64_t kSeen = uint64_t{1} << 46;
  AddChunk("/d2", kSeen);
  chunkserver::FenceTable fences;
  fences.Admit(ShardId(0), {ConfigVersion(kSeen), RaftTerm(7)});
  Write("/d2/chunkserver/fences", fences.Encode());
  ASSERT_OK(fs.FlipBit("/d2/chunkserver/identity", 100, 0));
  ASSERT_OK(Run());
  ASSERT_NO_FATAL_FAILURE(ExpectRestored());
  EXPECT_TRUE(masters.FindShard(ShardId(0))->IsQuarantined(kSeen));
  EXPECT_GT(masters.FindShard(ShardId(0))->fence_version(), kSeen);
}

TEST_F(RestoreTest, ADryRunWritesNothing) {
  AddOldMetadata();
  options.dry_run = true;
  const uint64_t before = fs.operations();
  EXPECT_THAT(Run().value().missing_objects, ElementsAre("other"));
  EXPECT_EQ(fs.operations(), before);
}

TEST_F(RestoreTest, NeedsForceForExistingMetadataAndForEmptyDirectories) {
  AddOldMetadata();
  ExpectRefusal("already holds metadata");
  MakeDirectory("/empty");
  options.disks = {"/empty"};
  ExpectRefusal("none of the directories");
}

TEST_F(RestoreTest, ForceOverridesNoOtherCheck) {
  AddOldMetadata();
  options.force = true;
  for (const char* path : {"/d2/chunkserver/lock", "/d2/master/lock", "/d1/shardctl/lock"}) {
    ASSERT_OK_AND_ASSIGN(const auto lock, fs.Lock(path));
    ExpectRefusal("stop the store first");
  }
  options.now -= absl::Hours(1);
  ExpectRefusal("clock is behind");
  ASSERT_OK(fs.FlipBit("/backup", fs.FileSize("/backup").value() - 1, 0));
  ExpectRefusal("checksum mismatch");
  AddDisk("/foreign", MakeUuid());
  ExpectRefusal("/foreign/chunkserver belongs to another store");
}

TEST_F(RestoreTest, AFullDiskLeavesTheOldMetadataInPlace) {
  AddOldMetadata();
  options.force = true;
  fs.SetSpace(KiB(2));
  ExpectRefusal("RESOURCE_EXHAUSTED");
}

TEST_F(RestoreTest, ADamagedSnapshotDoesNotOpenAsAnEmptyStore) {
  ASSERT_OK(Run());
  const std::string directory = "/d1/master/log/snapshot";
  ASSERT_OK(fs.FlipBit(JoinPath(directory, fs.List(directory).value().back()), 20, 0));
  EXPECT_TRUE(absl::IsDataLoss(Load("master", masters)));
}

// Returns whether the restore ended before `step`.
bool InterruptAndRepeat(uint64_t step, bool force, bool power_loss) {
  SCOPED_TRACE(absl::StrCat("step ", step, ", force ", force, ", power loss ", power_loss));
  StoppedStore store;
  if (force) store.AddOldMetadata();
  store.options.force = force;
  store.fs.FailAfter(step);
  const bool acknowledged = store.Run().ok();
  const bool ended = !store.fs.failed();
  Rng rng(step);
  power_loss ? store.fs.Crash(&rng) : store.fs.EndProcess();
  const bool untouched =
      force ? store.HasOldMetadata() : !store.Exists("/d1/master") && !store.Exists("/d1/shardctl");
  if (untouched || store.Exists("/d1/restoring")) {
    EXPECT_FALSE(acknowledged);
    EXPECT_OK(store.Run());
  }
  store.ExpectRestored();
  EXPECT_EQ(store.HasOldMetadata("/metadata.before-restore-1"), force);
  return ended;
}

TEST(RestoreCrashTest, CanBeRepeatedAfterAKillOrPowerLossAtEveryStep) {
  for (const bool force : {false, true}) {
    for (const bool power_loss : {false, true}) {
      const uint64_t stride = ::ballast::testing::Scaled(5, 1);
      uint64_t step = power_loss ? 1 : stride;
      while (!InterruptAndRepeat(step, force, power_loss) && !HasFailure()) step += stride;
      EXPECT_GT(step, 50u);
    }
  }
}

}  // namespace
}  // namespace ballast::backup
