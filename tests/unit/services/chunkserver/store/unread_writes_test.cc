// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/unread_writes.h"

#include "gtest/gtest.h"

namespace ballast::chunkserver {
namespace {

int CountAdmitted(UnreadWrites& unread, int chunks, uint64_t length_bytes) {
  int admitted = 0;
  for (int i = 0; i < chunks; ++i) admitted += unread.Admit(length_bytes) ? 1 : 0;
  return admitted;
}

TEST(UnreadWritesTest, ALongUploadKeepsOnlyItsBeginningButAllSmallChunks) {
  UnreadWrites unread(MiB(20));
  EXPECT_EQ(CountAdmitted(unread, 100, MiB(2)), 10);
  EXPECT_EQ(CountAdmitted(unread, 100, KiB(900)), 100);
  unread.OnRead(KiB(900));
  EXPECT_FALSE(unread.Admit(MiB(2)));
}

TEST(UnreadWritesTest, ChunksStayWhileReadsKeepUpEvenAfterALongUpload) {
  UnreadWrites unread(MiB(20));
  CountAdmitted(unread, 100, MiB(2));
  for (int i = 0; i < 100; ++i) {
    unread.OnRead(MiB(2));
    EXPECT_TRUE(unread.Admit(MiB(2))) << i;
  }
}

TEST(UnreadWritesTest, EarlierReadsDoNotRaiseTheLimit) {
  UnreadWrites unread(MiB(20));
  for (int i = 0; i < 100; ++i) unread.OnRead(MiB(2));
  EXPECT_EQ(CountAdmitted(unread, 100, MiB(2)), 10);
}

}  // namespace
}  // namespace ballast::chunkserver
