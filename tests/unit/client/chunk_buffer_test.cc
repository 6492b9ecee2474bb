// SPDX-License-Identifier: Apache-2.0
#include "client/object/chunk_buffer.h"

#include "tests/unit/client/client_fixture.h"

namespace ballast::client {
namespace {

using ChunkBufferTest = ClientTest;

TEST_F(ChunkBufferTest, WhatIsBeyondTheLimitWaitsInAFile) {
  const std::string bytes = RandomBytes(MiB(2) + 7);
  for (int round = 0; round < 2; ++round) {  // the memory is given back
    ChunkBuffer in_memory(MiB(2), MiB(3));
    ChunkBuffer in_file(MiB(2), MiB(3));
    for (ChunkBuffer* buffer : {&in_memory, &in_file}) {
      size_t at = 0;
      const auto source = [&](char* out, size_t most) -> absl::StatusOr<size_t> {
        const size_t given = bytes.copy(out, most, at);
        at += given;
        return given;
      };
      for (const std::string& chunk : {bytes.substr(0, MiB(2)), bytes.substr(MiB(2))}) {
        ASSERT_EQ(*buffer->Fill(source), chunk.size());
        std::string rest(chunk.size() - 1, ' ');
        ASSERT_OK(buffer->Read(1, rest.data(), rest.size()));
        EXPECT_TRUE(rest == chunk.substr(1));
        EXPECT_EQ(buffer->crc32c() == ComputeCrc32c(chunk), buffer == &in_file);
      }
    }
  }
}

}  // namespace
}  // namespace ballast::client
