// SPDX-License-Identifier: Apache-2.0
// record_history FILE: clients put, get and delete small objects of a running cluster, and write down
// what they saw, for check_history. Prints how many operations there were, and how many of them nobody
// knows the outcome of.
#include <atomic>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "client/client.h"
#include "common/base/rng.h"
#include "common/base/uuid.h"
#include "common/cli/command_line.h"
#include "common/env/clock.h"
#include "common/types/error.h"

namespace ballast {
namespace {

struct Options {
  std::string file;
  std::string stop_file;
  std::vector<std::string> cluster = {"127.0.0.1:7400"};
  uint32_t clients = 8;
  uint32_t keys = 6;
  absl::Duration time = absl::Seconds(10);
  absl::Duration patience = absl::Seconds(2);
};

class Recorder {
 public:
  explicit Recorder(const Options& options) : options_(options), file_(options.file) {}

  void Run() {
    std::vector<std::thread> threads;
    for (uint32_t number = 0; number < options_.clients; ++number) {
      threads.emplace_back([this, number] { Work(number); });
    }
    for (std::thread& thread : threads) {
      thread.join();
    }
    std::cout << operations_ << " operations, " << unknown_ << " of unknown outcome\n";
  }
  bool good() const { return file_.good() && operations_ > 0; }

 private:
  static uint64_t Now() {
    return static_cast<uint64_t>(absl::ToInt64Nanoseconds(RealClock().SteadyNow().SinceOrigin()));
  }

  bool Stopped() const {
    return !options_.stop_file.empty() && std::filesystem::exists(options_.stop_file);
  }

  void Work(uint32_t number) {
    client::ClientOptions options;
    options.cluster = options_.cluster;
    options.retry.total = options_.patience;
    auto connected = client::Client::Connect(options);
    if (!connected.ok()) {
      std::cerr << "record_history: " << connected.status().message() << "\n";
      return;
    }
    Rng rng(number + 1);
    uint64_t seen = 0;  // a generation that some object had lately
    const SteadyTime end = RealClock().SteadyNow() + options_.time;
    for (int turn = 0; RealClock().SteadyNow() < end && !Stopped(); ++turn) {
      client::BatchOperation operation;
      operation.key = absl::StrCat("history/", run_, "/", rng.Below(options_.keys));
      const uint64_t kind = rng.Below(10);
      operation.kind = kind < 5   ? client::BatchOperation::Kind::kGet
                       : kind < 9 ? client::BatchOperation::Kind::kPut
                                  : client::BatchOperation::Kind::kDelete;
      nlohmann::json line = {{"client", number}, {"key", operation.key}};
      const bool is_get = operation.kind == client::BatchOperation::Kind::kGet;
      line["op"] = is_get                                                 ? "get"
                   : operation.kind == client::BatchOperation::Kind::kPut ? "put"
                                                                          : "delete";
      if (operation.kind == client::BatchOperation::Kind::kPut) {
        operation.value = absl::StrCat(number, "-", turn);
        line["value"] = operation.value;
      }
      if (!is_get && rng.OneIn(3)) {
        operation.if_generation_match = rng.OneIn(4) ? 0 : seen;
        line["if_generation"] = *operation.if_generation_match;
      }
      line["invoked"] = Now();
      const auto results = (*connected)->Batch({operation});
      line["returned"] = Now();
      const absl::Status status = results[0].status();
      const v1::Reason reason = ReasonOf(status);
      if (status.ok()) {
        seen = results[0]->generation;
        line["generation"] = seen;
        line["outcome"] = "ok";
        if (is_get) {
          line["value"] = results[0]->value;
        }
      } else if (reason == v1::REASON_OBJECT_NOT_FOUND) {
        line["outcome"] = "absent";
      } else if (reason == v1::REASON_GENERATION_MISMATCH) {
        line["outcome"] = "refused";
      } else {
        const bool unknown = !is_get && reason == v1::REASON_OUTCOME_UNKNOWN;
        unknown_ += unknown ? 1 : 0;
        line["outcome"] = unknown ? "unknown" : "failed";
      }
      ++operations_;
      absl::MutexLock lock(&mu_);
      file_ << line.dump() << "\n";
    }
  }

  const Options& options_;
  const std::string run_ = MakeUuid();  // its keys are new: the history begins with nothing
  std::atomic<uint64_t> operations_ = 0;
  std::atomic<uint64_t> unknown_ = 0;
  absl::Mutex mu_;
  std::ofstream file_;
};

}  // namespace
}  // namespace ballast

int main(int argc, char** argv) {
  ballast::Options options;
  ballast::CommandLine command_line(
      "record_history", "Uses a cluster and writes down what its clients see.", "RECORD_HISTORY");
  command_line.global()
      .Positional("FILE", &options.file, "where to write the history, one operation a line in JSON")
      .Addresses("--cluster", &options.cluster, "HOST:PORT of the shard controllers")
      .Environment("BALLAST_CLUSTER")
      .Uint("--clients", &options.clients, "clients at the same time")
      .Uint("--keys", &options.keys, "objects that they share")
      .Duration("--time", &options.time, "how long")
      .String("--stop-file", &options.stop_file, "stop early when this file exists")
      .Duration("--patience", &options.patience, "how long one operation may be tried again");
  command_line.ParseOrExit(argc, argv);
  ballast::Recorder recorder(options);
  recorder.Run();
  return recorder.good() ? 0 : 1;
}
