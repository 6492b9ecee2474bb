// SPDX-License-Identifier: Apache-2.0
// Our own cluster by the client library.
#include <utility>

#include "bench/peers/objects.h"
#include "client/client.h"
#include "common/base/status_macros.h"

namespace ballast::bench {
namespace {

class BallastObjects final : public ObjectStore {
 public:
  BallastObjects(std::unique_ptr<client::Client> client, uint32_t replicas)
      : client_(std::move(client)) {
    put_.replicas = replicas;
  }

  absl::Status Put(const std::string& key, absl::string_view value) override {
    return client_->Put(key, *client::MakeStringSource(value), put_).status();
  }

  absl::StatusOr<uint64_t> Get(const std::string& key) override {
    uint64_t got = 0;
    const auto sink = client::MakeCallbackSink([&got](absl::string_view bytes) {
      got += bytes.size();
      return absl::OkStatus();
    });
    RETURN_IF_ERROR(client_->Get(key, *sink, client::GetOptions()).status());
    return got;
  }

 private:
  const std::unique_ptr<client::Client> client_;
  client::PutOptions put_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenBallastObjects(
    const std::vector<std::string>& shardctl, uint32_t replicas) {
  client::ClientOptions options;
  options.cluster = shardctl;
  ASSIGN_OR_RETURN(auto client, client::Client::Connect(options));
  return std::make_unique<BallastObjects>(std::move(client), replicas);
}

}  // namespace ballast::bench
