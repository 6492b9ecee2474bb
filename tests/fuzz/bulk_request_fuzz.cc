// SPDX-License-Identifier: Apache-2.0
// Any bytes as the requests of a bulk connection. The responses are well-formed frames, no write is left
// open, and whatever is stored is intact.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "common/base/check.h"
#include "common/rpc/bulk/bulk_frame.h"
#include "services/chunkserver/rpc/bulk_request.h"
#include "services/chunkserver/store/recovery.h"
#include "services/chunkserver/store/server_identity.h"
#include "tests/support/mem_file_system.h"

namespace ballast::chunkserver {
namespace {

constexpr char kCluster[] = "6f1c0c52-7b0e-4d0a-9a53-0d2b1f7c8e11";
constexpr char kServer[] = "0b0e7c1a-52d3-4f6e-8a19-3c5d7e9f1a2b";

class RecordedCaller final : public BulkCaller, public ByteStream {
 public:
  explicit RecordedCaller(absl::string_view input) : input_(input) {}

  absl::StatusOr<size_t> ReadSome(char* out, size_t bytes) override {
    if (input_.empty()) return absl::UnavailableError("closed");
    const size_t got = input_.copy(out, std::min<size_t>(bytes, 1 + input_.size() % 4099));
    input_.remove_prefix(got);
    return got;
  }
  absl::Status Write(absl::Span<const absl::string_view> pieces) override {
    for (const absl::string_view piece : pieces) output_.append(piece.data(), piece.size());
    return absl::OkStatus();
  }
  ByteStream& stream() override { return *this; }
  absl::Status BeginRequest(absl::string_view, absl::Duration) override { return absl::OkStatus(); }
  std::optional<SteadyTime> WaitingSince() const override { return std::nullopt; }
  void Disconnect() override {}

  bool at_end() const { return input_.empty(); }
  const std::string& output() const { return output_; }

 private:
  absl::string_view input_;
  std::string output_;
};

void Serve(absl::string_view input) {
  static auto* const disk = new ThreadPool("disk", 1);
  testing::MemFileSystem fs;
  CHECK_OK(FormatFolder(fs, "/cs", kCluster, kServer));
  ChunkStoreOptions store_options;
  store_options.folder = "/cs";
  store_options.cluster_id = kCluster;
  store_options.capacity_bytes = MiB(4);
  store_options.packing.chunk_bytes_max = 8;
  ChunkStore store(fs, store_options);
  CHECK_OK(RecoverChunks(store, nullptr).status());
  const StoreDirectory directory(ServedStore{.server_id = kServer, .store = &store});
  BulkChannelPool channels(0, kConnectTimeout);
  DataContext context(directory, *disk, channels, {.cluster_id = kCluster});

  const auto caller = std::make_shared<RecordedCaller>(input);
  while (ServeBulkRequest(context, caller)) {
  }
  context.WaitIdle();
  CHECK_EQ(store.Usage().incoming_bytes, 0U);
  for (const auto& chunk : store.ListChunks(ChunkHandle(), SIZE_MAX)) {
    CHECK_OK(store.Verify(chunk.handle).status());
  }
  for (RecordedCaller responses(caller->output()); !responses.at_end();) {
    v1::BulkFrame frame;
    const absl::StatusOr<size_t> data_bytes = ReceiveFrame(responses, frame);
    CHECK(data_bytes.ok() && (frame.has_blocks() || frame.has_outcome()));
    std::string data(*data_bytes, '\0');
    CHECK_OK(responses.ReadExactly(data.data(), data.size()));
  }
}

}  // namespace
}  // namespace ballast::chunkserver

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ballast::chunkserver::Serve({reinterpret_cast<const char*>(data), size});
  return 0;
}
