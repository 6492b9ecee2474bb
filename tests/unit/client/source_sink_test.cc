// SPDX-License-Identifier: Apache-2.0
#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <thread>

#include "client/public/sink.h"
#include "client/public/source.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace ballast::client {
namespace {

using ::ballast::testing::StatusIs;

class SourceSinkTest : public ::testing::Test {
 protected:
  SourceSinkTest() {
    std::string name = ::testing::TempDir() + "source_sink_XXXXXX";
    folder_ = ::mkdtemp(name.data());
  }
  ~SourceSinkTest() override { std::filesystem::remove_all(folder_); }

  std::string Path(const std::string& name) const { return folder_ + "/" + name; }

  static void WriteFile(const std::string& path, const std::string& bytes) {
    std::ofstream(path, std::ios::binary) << bytes;
  }

  static std::string Content(const std::string& path) {
    std::ostringstream out;
    out << std::ifstream(path, std::ios::binary).rdbuf();
    return out.str();
  }

  std::string ReadAll(Source& source, size_t step) {
    std::string all;
    std::string buffer(step, '\0');
    while (true) {
      const auto n = source.ReadAt(all.size(), buffer.data(), step, never_);
      if (!n.ok()) {
        return n.status().ToString();
      }
      all.append(buffer, 0, *n);
      if (*n < step) {
        return all;
      }
    }
  }

  std::string folder_;
  Cancellation never_;
};

TEST_F(SourceSinkTest, AFileIsRereadableAndUnchanged) {
  WriteFile(Path("f"), "hello world");
  ASSERT_OK_AND_ASSIGN(const auto source, OpenFileSource(Path("f")));
  EXPECT_TRUE(source->rereadable());
  EXPECT_EQ(source->size_bytes(), 11u);
  char out[5];
  EXPECT_EQ(*source->ReadAt(6, out, 5, never_), 5u);
  EXPECT_EQ(std::string(out, 5), "world");
  EXPECT_EQ(ReadAll(*source, 3), "hello world");
  EXPECT_OK(source->CheckUnchanged());
}

TEST_F(SourceSinkTest, AFileThatGrowsShrinksOrIsWrittenToIsNoticed) {
  WriteFile(Path("f"), "hello world");
  ASSERT_OK_AND_ASSIGN(const auto source, OpenFileSource(Path("f")));
  WriteFile(Path("f"), "hello world and more");
  EXPECT_THAT(source->CheckUnchanged(), StatusIs(absl::StatusCode::kFailedPrecondition));
  EXPECT_NE(source->CheckUnchanged().message().find("cat FILE |"), std::string::npos);
  WriteFile(Path("f"), "hell");
  EXPECT_THAT(source->CheckUnchanged(), StatusIs(absl::StatusCode::kFailedPrecondition));
  WriteFile(Path("f"), "HELLO WORLD");
  const timespec times[2] = {{1, 0}, {1, 0}};
  ASSERT_EQ(::utimensat(AT_FDCWD, Path("f").c_str(), times, 0), 0);
  EXPECT_THAT(source->CheckUnchanged(), StatusIs(absl::StatusCode::kFailedPrecondition));
}

TEST_F(SourceSinkTest, FilesThatCannotBeReadAreNamed) {
  const auto missing = OpenFileSource(Path("missing"));
  EXPECT_THAT(missing, StatusIs(absl::StatusCode::kNotFound));
  EXPECT_NE(missing.status().message().find("missing"), std::string::npos);
  EXPECT_THAT(OpenFileSource(folder_), StatusIs(absl::StatusCode::kInvalidArgument));
}

TEST_F(SourceSinkTest, AFileOfUnknownLengthIsReadToItsEnd) {
  ASSERT_OK_AND_ASSIGN(const auto source, OpenFileSource("/proc/self/status"));
  EXPECT_FALSE(source->rereadable());
  EXPECT_NE(ReadAll(*source, 100).find("VmRSS"), std::string::npos);
}

TEST_F(SourceSinkTest, APipeIsReadOnceInFullSteps) {
  int fds[2];
  ASSERT_EQ(::pipe(fds), 0);
  std::thread writer([&] {
    for (const char* part : {"ab", "c", "defg"}) {
      ASSERT_GT(::write(fds[1], part, strlen(part)), 0);
    }
    ::close(fds[1]);
  });
  ASSERT_OK_AND_ASSIGN(const auto source, MakeDescriptorSource(fds[0], "pipe"));
  EXPECT_FALSE(source->rereadable());
  EXPECT_EQ(source->size_bytes(), std::nullopt);
  EXPECT_EQ(ReadAll(*source, 3), "abcdefg");
  writer.join();
  ::close(fds[0]);
}

TEST_F(SourceSinkTest, ABlockedPipeNoticesCancellation) {
  int fds[2];
  ASSERT_EQ(::pipe(fds), 0);
  ASSERT_OK_AND_ASSIGN(const auto source, MakeDescriptorSource(fds[0], "pipe"));
  Cancellation cancel;
  cancel.Cancel();
  char out[1];
  EXPECT_THAT(source->ReadAt(0, out, 1, cancel), StatusIs(absl::StatusCode::kCancelled));
  ::close(fds[0]);
  ::close(fds[1]);
}

TEST_F(SourceSinkTest, AFileAppearsWholeOrNotAtAll) {
  WriteFile(Path("out"), "old");
  {
    ASSERT_OK_AND_ASSIGN(const auto sink, CreateFileSink(Path("out")));
    EXPECT_TRUE(sink->unordered());
    ASSERT_OK(sink->WriteAt(3, "def"));
    ASSERT_OK(sink->WriteAt(0, "abc"));
    EXPECT_EQ(Content(Path("out")), "old");
    ASSERT_OK(sink->Finish());
  }
  EXPECT_EQ(Content(Path("out")), "abcdef");
  {
    ASSERT_OK_AND_ASSIGN(const auto sink, CreateFileSink(Path("out")));
    ASSERT_OK(sink->WriteAt(0, "partial"));
  }
  EXPECT_EQ(Content(Path("out")), "abcdef");
  ASSERT_EQ(::unlink(Path("out").c_str()), 0);
  EXPECT_EQ(::rmdir(folder_.c_str()), 0) << "a partial file was left";
}

TEST_F(SourceSinkTest, DevicesAreWrittenInPlace) {
  ASSERT_OK_AND_ASSIGN(const auto sink, CreateFileSink("/dev/null"));
  EXPECT_FALSE(sink->unordered());
  EXPECT_OK(sink->WriteAt(0, "abc"));
  EXPECT_OK(sink->Finish());
}

// Gives `bytes` to what `path` leads to.
absl::Status WriteTo(const std::string& path, const std::string& bytes) {
  auto sink = CreateFileSink(path);
  absl::Status status = sink.status();
  if (status.ok()) {
    status = (*sink)->WriteAt(0, bytes);
  }
  return status.ok() ? (*sink)->Finish() : status;
}

TEST_F(SourceSinkTest, AFileKeepsItsMode) {
  WriteFile(Path("f"), "old");
  ASSERT_EQ(::chmod(Path("f").c_str(), 0640), 0);
  ASSERT_OK(WriteTo(Path("f"), "new"));
  struct stat facts;
  ASSERT_EQ(::stat(Path("f").c_str(), &facts), 0);
  EXPECT_EQ(facts.st_mode & 07777, 0640u);
  EXPECT_EQ(Content(Path("f")), "new");
}

TEST_F(SourceSinkTest, ALinkStaysAndWhatItLeadsToIsWritten) {
  std::filesystem::create_directory(Path("sub"));
  WriteFile(Path("sub/f"), "old");
  ASSERT_EQ(::symlink("sub/f", Path("there").c_str()), 0);
  ASSERT_EQ(::symlink("sub/new", Path("dangling").c_str()), 0);
  ASSERT_EQ(::symlink("there", Path("twice").c_str()), 0);
  ASSERT_EQ(::symlink("round", Path("round").c_str()), 0);
  ASSERT_OK(WriteTo(Path("twice"), "one"));
  ASSERT_OK(WriteTo(Path("dangling"), "two"));
  EXPECT_EQ(Content(Path("sub/f")), "one");
  EXPECT_EQ(Content(Path("sub/new")), "two");
  for (const char* link : {"there", "dangling", "twice"}) {
    EXPECT_TRUE(std::filesystem::is_symlink(Path(link))) << link;
  }
  EXPECT_FALSE(CreateFileSink(Path("round")).ok());
}

TEST_F(SourceSinkTest, AnOpenDescriptorIsWrittenToWhereItStands) {
  const int fd = ::open(Path("f").c_str(), O_RDWR | O_CREAT, 0600);
  ASSERT_EQ(::write(fd, "head ", 5), 5);
  const std::string name = "/proc/self/fd/" + std::to_string(fd);
  ASSERT_EQ(::symlink(name.c_str(), Path("link").c_str()), 0);
  ASSERT_OK(WriteTo(name, "one "));
  ASSERT_OK(WriteTo(Path("link"), "two "));
  ASSERT_EQ(::write(fd, "tail", 4), 4);
  ::close(fd);
  EXPECT_EQ(Content(Path("f")), "head one two tail");
  EXPECT_TRUE(std::filesystem::is_symlink(Path("link")));
}

TEST_F(SourceSinkTest, AFifoAndASocketGetTheBytes) {
  ASSERT_EQ(::mkfifo(Path("fifo").c_str(), 0600), 0);
  std::string read;
  std::thread reader([&] { read = Content(Path("fifo")); });
  EXPECT_OK(WriteTo(Path("fifo"), "through"));
  reader.join();
  EXPECT_EQ(read, "through");
  EXPECT_TRUE(std::filesystem::is_fifo(Path("fifo")));

  const int listener = ::socket(AF_UNIX, SOCK_STREAM, 0);
  sockaddr_un address = {};
  address.sun_family = AF_UNIX;
  ASSERT_LT(Path("socket").size(), sizeof address.sun_path);
  Path("socket").copy(address.sun_path, sizeof address.sun_path - 1);
  ASSERT_EQ(::bind(listener, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
  ASSERT_EQ(::listen(listener, 1), 0);
  EXPECT_OK(WriteTo(Path("socket"), "through"));
  const int accepted = ::accept(listener, nullptr, nullptr);
  char got[7];
  EXPECT_EQ(::recv(accepted, got, 7, MSG_WAITALL), 7);
  EXPECT_EQ(std::string(got, 7), "through");
  ::close(accepted);
  ::close(listener);
}

TEST_F(SourceSinkTest, AReaderThatGoesAwayIsTold) {
  int fds[2];
  ASSERT_EQ(::pipe(fds), 0);
  ::close(fds[0]);
  const auto before = ::signal(SIGPIPE, SIG_IGN);
  const absl::Status status = MakeDescriptorSink(fds[1], "pipe")->WriteAt(0, "x");
  ::signal(SIGPIPE, before);
  ::close(fds[1]);
  EXPECT_FALSE(status.ok());
  EXPECT_TRUE(IsReaderGone(status));
  EXPECT_FALSE(IsReaderGone(WriteError("f", ENOSPC)));
}

TEST_F(SourceSinkTest, FilesThatCannotBeCreatedAreNamed) {
  EXPECT_THAT(CreateFileSink(Path("no/folder")), StatusIs(absl::StatusCode::kNotFound));
  EXPECT_THAT(CreateFileSink(folder_), StatusIs(absl::StatusCode::kInvalidArgument));
}

TEST_F(SourceSinkTest, AStringSinkHasALimit) {
  std::string out;
  const auto sink = MakeStringSink(&out, 5);
  ASSERT_OK(sink->WriteAt(0, "12345"));
  EXPECT_THAT(sink->WriteAt(5, "6"), StatusIs(absl::StatusCode::kResourceExhausted));
}

}  // namespace
}  // namespace ballast::client
