// SPDX-License-Identifier: Apache-2.0
// Metadata load against a running cluster, of ours or of etcd: closed-loop clients over real gRPC,
// durable puts and linearizable gets of small values. meta.py and groups.py start the
// clusters and print the tables.
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_format.h"
#include "absl/synchronization/blocking_counter.h"
#include "absl/time/clock.h"
#include "bench/metadata/steady_writer.h"
#include "bench/metadata/store.h"
#include "common/base/check.h"
#include "common/base/rng.h"
#include "common/cli/command_line.h"

namespace ballast::bench {
namespace {

struct Options {
  std::vector<std::string> cluster = {"127.0.0.1:7400"};
  std::vector<std::string> etcd;
  std::string operation = "put";
  uint32_t clients = 64;
  uint32_t connections = 4;
  bool spread = false;
  uint64_t value_bytes = 100;
  uint64_t keys = 100000;
  absl::Duration time = absl::Seconds(5);
  uint32_t batch = 512;
};

[[noreturn]] void Fail(const absl::Status& status, absl::string_view what) {
  std::fprintf(stderr, "meta_bench: %s: %s\n", std::string(what).c_str(),
               status.ToString().c_str());
  std::exit(1);
}

template <typename T>
T OrFail(absl::StatusOr<T> result, absl::string_view what) {
  if (!result.ok()) {
    Fail(result.status(), what);
  }
  return *std::move(result);
}

std::vector<Channel> Connect(const Store& store) {
  std::vector<Channel> channels;
  for (const std::string& address : store.members()) {
    channels.push_back(MakeChannel(address));
  }
  return channels;
}

size_t FindLeader(const Store& store, const std::vector<Channel>& members) {
  const absl::Time end = absl::Now() + absl::Seconds(30);
  while (absl::Now() < end) {
    for (size_t i = 0; i < members.size(); ++i) {
      const absl::StatusOr<MemberState> state = store.Ask(members[i]);
      if (state.ok() && state->leads) {
        return i;
      }
    }
    absl::SleepFor(absl::Milliseconds(20));
  }
  Fail(absl::UnavailableError("none for 30 s"), "no leader");
}

KeyValue NumberedPair(const Options& options, uint64_t n) {
  return {.key = absl::StrFormat("bench/%012d", n), .value = std::string(options.value_bytes, 'v')};
}

// One closed-loop client: the next call starts when the previous one was answered. One that no leader
// answered is repeated at the next member.
class LoadClient {
 public:
  LoadClient(const Options& options, std::unique_ptr<StoreUser> user, std::vector<Channel> members,
             size_t first, uint64_t seed, std::atomic<bool>* stop, absl::BlockingCounter* left)
      : options_(options),
        user_(std::move(user)),
        members_(std::move(members)),
        member_(first),
        rng_(seed),
        stop_(stop),
        left_(left) {}

  void Next() {
    if (stop_->load(std::memory_order_relaxed)) {
      left_->DecrementCount();
      return;
    }
    call_ = MakeCall();
    begun_ = absl::Now();
    Send();
  }

  const std::vector<float>& latencies_us() const { return latencies_us_; }
  uint64_t repeated() const { return repeated_; }

 private:
  KeyValue RandomPair() { return NumberedPair(options_, rng_.Below(options_.keys)); }

  Call MakeCall() {
    if (options_.operation == "get") {
      return user_->Get(RandomPair());
    }
    if (options_.operation == "put") {
      return user_->Put(RandomPair());
    }
    // Different ones: etcd refuses a key that comes twice.
    std::vector<KeyValue> some;
    const uint64_t first = rng_.Below(options_.keys);
    for (uint32_t i = 0; i < options_.batch; ++i) {
      some.push_back(NumberedPair(options_, (first + i) % options_.keys));
    }
    return user_->PutAll(some);
  }

  void Send() {
    call_(members_[member_], [this](const absl::Status& status) {
      if (status.ok()) {
        latencies_us_.push_back(
            static_cast<float>(absl::ToDoubleMicroseconds(absl::Now() - begun_)));
        Next();
      } else if (absl::IsUnavailable(status) && !stop_->load(std::memory_order_relaxed)) {
        ++repeated_;
        member_ = (member_ + 1) % members_.size();
        Send();
      } else if (absl::IsUnavailable(status)) {
        left_->DecrementCount();
      } else {
        Fail(status, options_.operation);
      }
    });
  }

  const Options& options_;
  const std::unique_ptr<StoreUser> user_;
  const std::vector<Channel> members_;
  size_t member_;
  Rng rng_;
  std::atomic<bool>* const stop_;
  absl::BlockingCounter* const left_;
  Call call_;
  absl::Time begun_;
  uint64_t repeated_ = 0;
  std::vector<float> latencies_us_;
};

using Json = nlohmann::ordered_json;

// What each member says of itself; null for those that do not answer.
Json Members(const Store& store) {
  Json out = Json::array();
  for (const std::string& address : store.members()) {
    const absl::StatusOr<MemberState> state = store.Ask(MakeChannel(address));
    Json& member = out.emplace_back(Json{{"address", address}, {"leads", nullptr}});
    if (state.ok()) {
      member["leads"] = state->leads;
      member["term"] = state->term;
      member["syncs"] = state->syncs;
    }
  }
  return out;
}

// Returns when every member has applied all that was committed when it was asked.
Json WaitUntilCaughtUp(const Store& store) {
  const std::vector<Channel> members = Connect(store);
  for (const std::string& address : store.members()) {
    while (true) {
      const MemberState leader =
          OrFail(store.Ask(members[FindLeader(store, members)]), "the leader's state");
      // By a new connection: an old one tries again after a pause only.
      const absl::StatusOr<MemberState> member = store.Ask(MakeChannel(address));
      if (member.ok() && member->applied >= leader.committed) {
        break;
      }
      absl::SleepFor(absl::Milliseconds(5));
    }
  }
  return true;
}

// Keys 0 to --keys, in batches, by one client.
Json Load(const Options& options, const Store& store) {
  const std::vector<Channel> members = Connect(store);
  const Channel leader = members[FindLeader(store, members)];
  const std::unique_ptr<StoreUser> user = OrFail(store.NewUser(leader), "a new client");
  const absl::Time begun = absl::Now();
  for (uint64_t next = 0; next < options.keys;) {
    std::vector<KeyValue> some;
    while (some.size() < options.batch && next < options.keys) {
      some.push_back(NumberedPair(options, next++));
    }
    if (const absl::Status put = CallAndWait(user->PutAll(some), leader); !put.ok()) {
      Fail(put, "load");
    }
  }
  const double seconds = absl::ToDoubleSeconds(absl::Now() - begun);
  return {{"objects", options.keys}, {"per_second", static_cast<double>(options.keys) / seconds}};
}

// Until standard input ends.
Json WriteSteadily(const Options& options, const Store& store) {
  const std::vector<Channel> members = Connect(store);
  const std::unique_ptr<StoreUser> user =
      OrFail(store.NewUser(members[FindLeader(store, members)]), "a new client");
  std::atomic<bool> stop{false};
  std::thread input([&stop] {
    while (std::getchar() != EOF) {
    }
    stop = true;
  });
  const SteadyWrites writes = bench::WriteSteadily(*user, members, options.value_bytes, stop);
  input.join();
  Json pauses = Json::array();
  for (const SteadyWrites::Pause& pause : writes.pauses) {
    pauses.push_back({pause.begin, pause.end});
  }
  return {{"writes", writes.count}, {"lost", writes.lost}, {"pauses", std::move(pauses)}};
}

Json Measure(const Options& options, const Store& store) {
  std::vector<std::vector<Channel>> connections;
  for (uint32_t i = 0; i < std::min(options.connections, options.clients); ++i) {
    connections.push_back(Connect(store));
  }
  const size_t leader = FindLeader(store, connections[0]);
  const Channel& leading = connections[0][leader];
  const bool writes = options.operation != "get";
  std::atomic<bool> stop{false};
  absl::BlockingCounter left(static_cast<int>(options.clients));
  std::vector<std::unique_ptr<LoadClient>> clients;
  for (uint32_t i = 0; i < options.clients; ++i) {
    const size_t connection = i % connections.size();
    clients.push_back(std::make_unique<LoadClient>(
        options, OrFail(store.NewUser(writes ? leading : nullptr), "a new client"),
        connections[connection],
        options.spread ? (leader + connection) % store.members().size() : leader, i + 1, &stop,
        &left));
  }
  const MemberState before = OrFail(store.Ask(leading), "the leader's state");
  const absl::Time begun = absl::Now();
  for (auto& client : clients) {
    client->Next();
  }
  absl::SleepFor(options.time);
  stop = true;
  left.Wait();
  const double seconds = absl::ToDoubleSeconds(absl::Now() - begun);
  const MemberState after = OrFail(store.Ask(leading), "the leader's state");
  std::vector<float> all;
  uint64_t repeated = 0;
  for (const auto& client : clients) {
    all.insert(all.end(), client->latencies_us().begin(), client->latencies_us().end());
    repeated += client->repeated();
  }
  CHECK(!all.empty());
  std::sort(all.begin(), all.end());
  const size_t count = all.size() * (options.operation == "batch" ? options.batch : 1);
  return {{"operations", count},
          {"per_second", static_cast<double>(count) / seconds},
          {"p50_us", all[all.size() / 2]},
          {"p99_us", all[all.size() * 99 / 100]},
          {"repeated", repeated},
          {"elections", after.term - before.term},
          {"syncs_per_put",
           static_cast<double>(after.syncs - before.syncs) / static_cast<double>(count)}};
}

int Main(int argc, char** argv) {
  Options options;
  CommandLine line("meta_bench", "Small durable puts and linearizable gets, closed loop.",
                   "BALLAST_BENCH");
  line.global()
      .Addresses("--cluster", &options.cluster, "Addresses of shardctl.")
      .Addresses("--etcd", &options.etcd, "Members of an etcd to use instead.")
      .String(
          "--operation", &options.operation,
          "put, get, batch (puts, --batch a call), load (fills --keys by batches), members (who "
          "leads), caught-up (waits until no member lags behind), or steady (one put after "
          "another, "
          "through the death of members, until standard input ends).")
      .Uint("--clients", &options.clients, "Clients, each with one call under way.")
      .Uint("--connections", &options.connections, "Connections that the clients share.")
      .Bool("--spread", &options.spread, "Use all members in turn and not the leader alone.")
      .Uint("--keys", &options.keys, "Number of different keys.")
      .Uint("--batch", &options.batch, "Operations per call of batch and load.")
      .Bytes("--value-bytes", &options.value_bytes, "Length of a value.")
      .Duration("--time", &options.time, "How long to measure.");
  line.ParseOrExit(argc, argv);
  const std::unique_ptr<Store> store = options.etcd.empty()
                                           ? OrFail(OpenBallast(options.cluster), "no cluster")
                                           : OpenEtcd(options.etcd);
  const std::string& operation = options.operation;
  Json out = operation == "members"     ? Members(*store)
             : operation == "caught-up" ? WaitUntilCaughtUp(*store)
             : operation == "load"      ? Load(options, *store)
             : operation == "steady"    ? WriteSteadily(options, *store)
                                        : Measure(options, *store);
  std::printf("%s\n", out.dump().c_str());
  return 0;
}

}  // namespace
}  // namespace ballast::bench

int main(int argc, char** argv) { return ballast::bench::Main(argc, argv); }
