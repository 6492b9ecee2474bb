// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "client/client.h"
#include "common/base/steady_time.h"
#include "gateway/s3/model/broker_sender.h"
#include "gateway/s3/model/minio_config.h"
#include "gateway/s3/notify/broker_round.h"

namespace ballast::s3 {

// An endpoint's connections to brokers. Each round uses the current stored configuration.
//
// Concurrency: thread-safe; concurrent rounds have separate connections. The client outlives it.
class BrokerPool {
 public:
  BrokerPool(client::Client& client, std::string region)
      : client_(client), region_(std::move(region)) {}

  // Runs the round, which began at `begun`, to its end or until `stop`. A target whose entry is
  // missing, invalid or unreadable fails like one that is down.
  void Publish(const std::string& target, BrokerRound& round, SteadyTime begun,
               client::Cancellation& stop);

  // Closes the connections that were not used for a minute.
  void CloseIdle();

 private:
  struct Configuration {
    uint64_t generation = 0;
    config::Settings entries;
    std::string authorities;
  };
  struct Connection {
    std::string target;
    uint64_t generation = 0;  // of the configuration
    std::unique_ptr<BrokerSender> sender = nullptr;
    SteadyTime used = {};
  };

  absl::StatusOr<std::shared_ptr<const Configuration>> ReadConfiguration(
      client::Cancellation& stop);
  absl::StatusOr<Connection> Take(const std::string& target, client::Cancellation& stop);
  // At most once a minute for each target.
  void LogFailure(const std::string& target, const absl::Status& error);

  client::Client& client_;
  const std::string region_;
  absl::Mutex mu_;
  std::shared_ptr<const Configuration> configuration_ ABSL_GUARDED_BY(mu_);
  std::list<Connection> idle_ ABSL_GUARDED_BY(mu_);  // the most recently used first
  std::map<std::string, SteadyTime> logged_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3
