// SPDX-License-Identifier: Apache-2.0
// Small gets and puts of random objects by the client library, from many threads, while somebody else
// moves shards; see shards.py. First it stores the objects. With --rate an operation that should have begun
// earlier counts from that moment. Prints one JSON object:
//   begin_s       on CLOCK_MONOTONIC
//   per_100ms     operations that ended in each tenth of a second since then
//   slowest_ms    the longest operation that ended in each
//   errors        operations that failed; the first one's text is on standard error
#include <algorithm>
#include <atomic>
#include <cstdio>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/client.h"
#include "client/public/cancellation.h"
#include "common/base/byte_units.h"
#include "common/base/rng.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"
#include "common/env/clock.h"

namespace ballast::bench {
namespace {

using client::BatchOperation;
using client::Client;

constexpr size_t kBatch = 512;
constexpr uint64_t kBatchBytes = MiB(1);

struct Options {
  std::vector<std::string> cluster = {"127.0.0.1:7400"};
  uint64_t keys = 200'000;
  uint32_t value_bytes = 100;
  uint32_t clients = 32;
  absl::Duration time = absl::Seconds(20);
  uint64_t rate = 0;
  bool puts_only = false;
  std::optional<uint32_t> shard;
};

struct Tenth {
  std::atomic<uint64_t> operations{0};
  std::atomic<uint64_t> slowest_us{0};
};

BatchOperation PutOf(const Options& options, const std::string& key) {
  BatchOperation put;
  put.kind = BatchOperation::Kind::kPut;
  put.key = key;
  put.value = std::string(options.value_bytes, static_cast<char>('a' + key.back() % 26));
  return put;
}

absl::StatusOr<std::vector<std::string>> MakeKeys(Client& client, const Options& options) {
  std::vector<std::string> keys;
  for (uint64_t number = 0; keys.size() < options.keys; ++number) {
    std::string key = absl::StrCat("record/", number);
    if (options.shard.has_value()) {
      ASSIGN_OR_RETURN(const ShardId shard, client.metadata().ShardOfKey(key));
      if (shard != ShardId(*options.shard)) {
        continue;
      }
    }
    keys.push_back(std::move(key));
  }
  return keys;
}

bool Load(Client& client, const Options& options, const std::vector<std::string>& keys) {
  for (auto next = keys.begin(); next != keys.end();) {
    std::vector<BatchOperation> some;
    for (uint64_t bytes = 0; some.size() < kBatch && bytes < kBatchBytes && next != keys.end();
         bytes += options.value_bytes) {
      some.push_back(PutOf(options, *next++));
    }
    for (const auto& result : client.Batch(std::move(some))) {
      if (!result.ok()) {
        std::cerr << "shards_bench: " << result.status() << "\n";
        return false;
      }
    }
  }
  return true;
}

int Main(int argc, char** argv) {
  Options options;
  std::string shard;
  CommandLine line("shards_bench", "Small gets and puts while shards move.", "BALLAST_BENCH");
  line.global()
      .Addresses("--cluster", &options.cluster, "HOST:PORT of the shard controllers")
      .Uint("--keys", &options.keys, "objects")
      .Uint("--value-bytes", &options.value_bytes, "length of each")
      .Uint("--clients", &options.clients, "threads, each with one operation under way")
      .Duration("--time", &options.time, "how long to measure")
      .Uint("--rate", &options.rate,
            "operations a second of all threads; 0: as many as there can be")
      .Bool("--puts-only", &options.puts_only, "no gets")
      .String("--shard", &shard, "only objects of this one, from 0");
  line.ParseOrExit(argc, argv);
  if (uint64_t number = 0; ParseNumber(shard, &number)) {
    options.shard = static_cast<uint32_t>(number);
  }
  client::ClientOptions connect;
  connect.cluster = options.cluster;
  const auto client = Client::Connect(connect);
  if (!client.ok()) {
    std::cerr << "shards_bench: " << client.status() << "\n";
    return 1;
  }
  const auto keys = MakeKeys(**client, options);
  if (!keys.ok()) {
    std::cerr << "shards_bench: " << keys.status() << "\n";
    return 1;
  }
  if (!Load(**client, options, *keys)) {
    return 1;
  }

  std::puts("the objects are there");
  std::fflush(stdout);

  const SteadyTime begin = RealClock().SteadyNow();
  std::vector<Tenth> tenths(static_cast<size_t>(options.time / absl::Milliseconds(100)) + 1);
  std::atomic<uint64_t> errors{0};
  std::vector<std::thread> threads;
  for (uint32_t i = 0; i < options.clients; ++i) {
    threads.emplace_back([&, i] {
      Rng rng(i + 1);
      client::Pacer& pacer = client::RealPacer();
      const absl::Duration interval = options.rate == 0 ? absl::ZeroDuration()
                                                        : absl::Seconds(1) * options.clients /
                                                              static_cast<double>(options.rate);
      SteadyTime now = begin + interval * i / options.clients;
      while (now - begin < options.time) {
        pacer.Wait(now - pacer.Now(), nullptr);
        BatchOperation one = PutOf(options, (*keys)[rng.Below(keys->size())]);
        if (!options.puts_only && rng.OneIn(2)) {
          one.kind = BatchOperation::Kind::kGet;
          one.value.clear();
        }
        const auto result = std::move((*client)->Batch({one}).front());
        const SteadyTime end = RealClock().SteadyNow();
        if (!result.ok() && errors++ == 0) {
          std::cerr << "shards_bench: " << result.status() << "\n";
        }
        Tenth& tenth = tenths[std::min(static_cast<size_t>((end - begin) / absl::Milliseconds(100)),
                                       tenths.size() - 1)];
        ++tenth.operations;
        const uint64_t took_us = static_cast<uint64_t>(absl::ToInt64Microseconds(end - now));
        for (uint64_t slowest = tenth.slowest_us;
             slowest < took_us && !tenth.slowest_us.compare_exchange_weak(slowest, took_us);) {
        }
        now = options.rate == 0 ? end : now + interval;
      }
    });
  }
  for (std::thread& thread : threads) {
    thread.join();
  }
  nlohmann::ordered_json out = {{"begin_s", absl::ToDoubleSeconds(begin.SinceOrigin())},
                                {"errors", errors.load()}};
  for (const Tenth& tenth : tenths) {
    out["per_100ms"].push_back(tenth.operations.load());
    out["slowest_ms"].push_back(static_cast<double>(tenth.slowest_us.load()) / 1000);
  }
  std::printf("%s\n", out.dump().c_str());
  return 0;
}

}  // namespace
}  // namespace ballast::bench

int main(int argc, char** argv) { return ballast::bench::Main(argc, argv); }
