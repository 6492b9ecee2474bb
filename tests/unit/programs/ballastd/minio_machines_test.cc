// SPDX-License-Identifier: Apache-2.0
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <map>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/byte_units.h"
#include "common/base/uuid.h"
#include "common/rpc/server/grpc_server.h"
#include "gmock/gmock.h"
#include "importer/minio/disks/key_walker.h"
#include "importer/s3/destination_space.h"
#include "programs/ballastd/minio/hosts.h"
#include "programs/ballastd/minio/machines.h"
#include "programs/ballastd/minio/preparation.h"

namespace ballast::standalone {
namespace {

using s3::importer::minio::FileResult;
using s3::importer::minio::FileStep;
using ::testing::HasSubstr;

// As planned on the host h2.
std::string Planned(const std::vector<std::string>& urls, const std::string& listen = ":9000",
                    const std::string& cluster_address = "") {
  const auto hosts = PlanMinioHosts(urls, listen, cluster_address,
                                    [](const std::string& host) { return host.starts_with("h2"); });
  if (!hosts.ok()) return std::string(hosts.status().message());
  return absl::StrCat(absl::StrJoin(hosts->peers, ","), " ", hosts->own, " ",
                      absl::StrJoin(hosts->disks, ","));
}

TEST(ConversionNotesTest, ANoteOfManyBucketsDisplacesNoOther) {
  std::vector<std::string> notes(20);
  for (size_t i = 0; i < notes.size(); ++i) notes[i] = absl::StrCat("b", i, ": version ids: new");
  notes.emplace_back("z: notifications: left out");
  EXPECT_THAT(SelectConversionNotes(notes),
              ::testing::ElementsAre(notes.front(), notes.back(), "the log has more notes"));
  notes.resize(3);
  EXPECT_EQ(SelectConversionNotes(notes), notes);
}

TEST(MinioHostsTest, FindsThePeersAndTheOwnDisks) {
  EXPECT_EQ(Planned({"http://h{1...3}/d{1...2}"}), "h1:7400,h2:7400,h3:7400 1 /d1,/d2");
  EXPECT_EQ(Planned({"https://H{2...3}:9000/b/", "https://h{1...2}//a"}),
            "h1:7400,h2:7400,h3:7400 1 /b,/a");
  EXPECT_EQ(Planned({"http://h2:900{1...2}/d"}, ":9002"), "h2:7400,h2:7500 1 /d");
  EXPECT_EQ(Planned({"http://h{1...2}/d"}, ":9000", "h1:8000"), "h1:8000,h2:8000 0 /d");
  EXPECT_EQ(Planned({"http://[::1]/a", "http://[::2]:9000/b"}, "[::2]:9000"),
            "[::1]:7400,[::2]:7400 1 /b");
}

TEST(MinioHostsTest, ExplainsWhatItCannotUse) {
  EXPECT_THAT(Planned({"http://h2/d", "/e"}), HasSubstr("not a URL"));
  EXPECT_THAT(Planned({"http://h1/d", "http://h2:9001/d"}), HasSubstr("none of"));
  EXPECT_THAT(Planned({"http://h2{a...b}/d"}), HasSubstr("both h2a and h2b"));
  EXPECT_THAT(Planned({"http://user:secret@h2/d"}), HasSubstr("only a host"));
  for (const char* url :
       {"http://h2", "http://h2/", "http:///d", "http://h2:x/d", "http://h2:70000/d"}) {
    EXPECT_THAT(Planned({url}), HasSubstr("is not HOST")) << url;
  }
}

TEST(MinioSafetyTest, KeepsTheParityThatTheDisksAllow) {
  EXPECT_EQ(ProfileLikeMinio({2, 2}, 4).ToString(), "2+2");
  EXPECT_EQ(ProfileLikeMinio({12, 4}, 15).ToString(), "8+4");
  EXPECT_EQ(ProfileLikeMinio({8, 8}, 16).ToString(), "8+4");
  EXPECT_EQ(ProfileLikeMinio({4, 4}, 7).ToString(), "4+3");
  EXPECT_FALSE(ProfileLikeMinio({1, 1}, 2).coded());
  EXPECT_FALSE(ProfileLikeMinio({4, 4}, 3).coded());
  EXPECT_EQ(ProfileLikeMinio({6, 2}, 7).ToString(), "5+2");
}

TEST(MinioSafetyTest, NoSetOfDisksGetsLessParityThanItHad) {
  for (uint32_t disks = 2; disks <= 16; ++disks) {
    for (uint32_t parity = 1; parity <= std::min(disks / 2, kParityFragmentsMax); ++parity) {
      const ErasureProfile minio{disks - parity, parity};
      const uint32_t copies = std::min(disks, 3u);
      const bool adopts = NeedsParityOfMinio(minio, disks, copies);
      EXPECT_GE(adopts ? ProfileLikeMinio(minio, disks).parity : copies - 1, parity) << disks;
      EXPECT_EQ(adopts, parity > 2) << disks;
    }
  }
}

TEST(MinioSafetyTest, WaitsForCopiesAndVotersButNotForSpace) {
  using s3::importer::CheckProtected;
  client::Redundancy redundancy;
  EXPECT_TRUE(absl::IsUnavailable(CheckProtected(redundancy)));
  redundancy.known = true;
  v1::Finding& finding = redundancy.findings.emplace_back();
  finding.set_severity(v1::Finding::SEVERITY_DEGRADED);
  finding.set_code(v1::Finding::CODE_DISK_FULL);
  EXPECT_TRUE(CheckProtected(redundancy).ok());
  for (const auto code :
       {v1::Finding::CODE_OBJECTS_LACK_COPIES, v1::Finding::CODE_TOO_FEW_VOTERS}) {
    finding.set_code(code);
    EXPECT_TRUE(absl::IsUnavailable(CheckProtected(redundancy)));
  }
}

class MinioFilesTest : public ::testing::Test {
 protected:
  MinioFilesTest() {
    Write("/files/key/xl.meta", "meta");
    service_.Open({"cluster", {disk_}, /*consumes=*/true});
  }
  ~MinioFilesTest() override { std::filesystem::remove_all(disk_); }

  void Write(const std::string& path, const std::string& bytes) {
    std::filesystem::create_directories(ParentPath(disk_ + path));
    std::ofstream(disk_ + path) << bytes;
  }
  std::string Remote(const std::string& path) const { return server_->address() + disk_ + path; }
  FileResult Step(FileStep::Kind kind, const std::string& path) {
    return s3::importer::minio::RunStep(&disks_, {kind, Remote(path), MiB(8)});
  }

  const std::string disk_ = absl::StrCat(::testing::TempDir(), "minio-", MakeSeed());
  MinioFileService service_;
  const std::unique_ptr<GrpcServer> server_ = *GrpcServer::Start("127.0.0.1:0", {&service_});
  client::Cancellation cancel_;
  RemoteDisks disks_{{"cluster", {server_->address()}}, cancel_};
};

TEST_F(MinioFilesTest, ReadsMoreThanFitsInAMessageOrACall) {
  std::string bytes;
  while (bytes.size() < MiB(5)) absl::StrAppend(&bytes, bytes.size());
  Write("/files/key/data/part.1", bytes);
  EXPECT_TRUE(Step(FileStep::kReadAll, "/files/key/data/part.1").bytes == bytes);
  s3::importer::minio::PartFile part(&disks_, Remote("/files/key/data/part.1"));
  for (const size_t offset : {size_t{100}, size_t{200}, size_t{7}, bytes.size() - 5}) {
    std::string read(100, ' ');
    read.resize(part.ReadAt(offset, read.size(), read.data()).value_or(0));
    EXPECT_EQ(read, bytes.substr(offset, 100));
  }
  const std::vector<FileStep> steps(600, FileStep{FileStep::kList, Remote("/files/key")});
  EXPECT_THAT(disks_.Run(steps).back().directory.subdirectories, ::testing::ElementsAre("data"));
  EXPECT_TRUE(absl::IsNotFound(Step(FileStep::kList, "/files/other").status));
}

TEST_F(MinioFilesTest, AWalkReadsManyKeysInOneCall) {
  namespace minio = s3::importer::minio;
  struct CountedFiles final : minio::DiskFiles {
    std::vector<FileResult> Run(absl::Span<const FileStep> steps) override {
      ++calls;
      return inner->Run(steps);
    }
    minio::DiskFiles* inner = nullptr;
    std::atomic<int> calls = 0;
  } files;
  files.inner = &disks_;
  std::map<std::string, std::string> written;
  for (int key = 0; key < 300; ++key) written[absl::StrCat(key)] = absl::StrCat("meta of ", key);
  written["150"].resize(MiB(2));  // too large to share a call
  for (const auto& [key, meta] : written) Write(absl::StrCat("/many/", key, "/xl.meta"), meta);

  const minio::Deployment deployment{"id", {{1, {Remote("")}}}, {}, &files};
  minio::KeyWalker walker(deployment, "many", "");
  ASSERT_TRUE(walker.Next().ok());  // the bucket's directory
  for (const auto& [key, meta] : written) {
    const auto stored = walker.Next().value_or(nullptr);
    ASSERT_NE(stored, nullptr);
    EXPECT_EQ(stored->key, key);
    ASSERT_EQ(stored->files.size(), 1);
    EXPECT_TRUE(stored->files.front().bytes == meta) << key;
  }
  EXPECT_LE(files.calls, 15);
}

TEST_F(MinioFilesTest, ReadingKeepsAccessTimes) {
  for (const auto& [kind, path] : {std::pair(FileStep::kList, "/files/key"),
                                   std::pair(FileStep::kReadAll, "/files/key/xl.meta")}) {
    const timespec times[] = {{.tv_sec = 1, .tv_nsec = 0}, {.tv_sec = 2, .tv_nsec = 0}};
    ASSERT_EQ(::utimensat(AT_FDCWD, (disk_ + path).c_str(), times, 0), 0);
    EXPECT_TRUE(Step(kind, path).status.ok());
    struct stat facts = {};
    ASSERT_EQ(::stat((disk_ + path).c_str(), &facts), 0);
    EXPECT_EQ(facts.st_atime, 1) << path;
  }
}

// A FIFO stands for a slow disk: opening it waits for a writer.
TEST_F(MinioFilesTest, ReadsOverlapOnceTheyHaveWaited) {
  std::vector<FileStep> steps;
  for (int key = 0; key < 8; ++key) {
    const std::string path = absl::StrCat("/files/", key, "/xl.meta");
    std::filesystem::create_directories(ParentPath(disk_ + path));
    ASSERT_EQ(::mkfifo((disk_ + path).c_str(), 0600), 0);
    steps.push_back({FileStep::kReadAll, Remote(path), 1});
  }
  const std::jthread reader([&] { disks_.Run(steps); });
  for (const int key : {0, 1, 2, 3, 7, 6, 5, 4}) {
    const std::string path = absl::StrCat(disk_, "/files/", key, "/xl.meta");
    int descriptor = -1;
    while ((descriptor = ::open(path.c_str(), O_WRONLY | O_NONBLOCK | O_CLOEXEC)) < 0)
      std::this_thread::yield();
    ::close(descriptor);
  }
}

TEST_F(MinioFilesTest, OffersOnlyMiniosFiles) {
  for (const char* path : {"/.ballast/xl.meta", "//.ballast/xl.meta", "/files/../.ballast/xl.meta",
                           "/files/notes.txt"}) {
    Write(path, "other");
    EXPECT_TRUE(absl::IsPermissionDenied(Step(FileStep::kReadAll, path).status)) << path;
  }
  std::filesystem::create_symlink(disk_ + "/.ballast/xl.meta", disk_ + "/files/part.1");
  EXPECT_TRUE(absl::IsPermissionDenied(Step(FileStep::kReadAll, "/files/part.1").status));
  EXPECT_TRUE(absl::IsPermissionDenied(Step(FileStep::kMark, "/.minio.sys/pool.bin").status));
  EXPECT_TRUE(absl::IsPermissionDenied(Step(FileStep::kRemoveIfEmpty, "/files").status));
}

TEST_F(MinioFilesTest, RemovesOnlyWithConsentAndRepeatably) {
  cancel_.Cancel();
  service_.Open({"cluster", {disk_}, /*consumes=*/false});
  EXPECT_FALSE(Step(FileStep::kMark, "/files/key").status.ok());
  EXPECT_EQ(Step(FileStep::kReadAll, "/files/key/xl.meta").bytes, "meta");
  service_.Open({"cluster", {disk_}, /*consumes=*/true});
  for (const auto kind :
       {FileStep::kMark, FileStep::kMark, FileStep::kRemoveMark, FileStep::kRemoveMark}) {
    EXPECT_TRUE(Step(kind, "/files/key").status.ok());
  }
  EXPECT_TRUE(std::filesystem::is_empty(disk_ + "/files/key"));
}

TEST_F(MinioFilesTest, AMachineOrDiskThatIsAwayIsNotMissingData) {
  service_.Close();
  std::thread reader(
      [this] { EXPECT_EQ(Step(FileStep::kReadAll, "/files/key/xl.meta").bytes, "meta"); });
  while (!disks_.TakeOutage()) std::this_thread::yield();
  service_.Open({"cluster", {disk_}});
  reader.join();
  cancel_.Cancel();
  service_.Open({"cluster", {}});
  EXPECT_TRUE(absl::IsUnavailable(Step(FileStep::kList, "/files/key").status));
}

}  // namespace
}  // namespace ballast::standalone
