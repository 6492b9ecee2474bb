// SPDX-License-Identifier: Apache-2.0
// Whole objects of one size, put and got by many threads of one process through the client library, of ours
// or of MooseFS, each with one operation under way. Prints one JSON object for each operation:
//   operation, bytes, per_second, p50_ms, p99_ms
//   cpu_ms        processor time of this process for each operation
//   cpu_ms_of     the same of each --pid, in their order
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <fstream>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "bench/peers/objects.h"
#include "common/base/byte_units.h"
#include "common/base/rng.h"
#include "common/cli/command_line.h"
#include "common/env/clock.h"

namespace ballast::bench {
namespace {

struct Options {
  std::vector<std::string> cluster = {"127.0.0.1:7400"};
  bool network = false;
  std::string moosefs;
  std::string library = "libmfsio.so.1";
  std::vector<std::string> pids;
  std::string name = "object-";
  uint32_t folders = 0;
  std::string operations = "put,get";
  uint64_t bytes = KiB(256);
  uint64_t objects = 1000;
  uint32_t clients = 16;
  uint32_t replicas = 0;
  absl::Duration time = absl::Seconds(5);
};

// Processor seconds that a process has used, user and system.
double CpuSeconds(const std::string& pid) {
  std::ifstream in(absl::StrCat("/proc/", pid, "/stat"));
  std::string text;
  std::getline(in, text);
  const std::vector<std::string> fields =
      absl::StrSplit(text.substr(std::min(text.size(), text.rfind(')') + 2)), ' ');
  uint64_t user = 0;
  uint64_t system = 0;
  if (fields.size() < 13 || !absl::SimpleAtoi(fields[11], &user) ||
      !absl::SimpleAtoi(fields[12], &system)) {
    return 0;
  }
  return static_cast<double>(user + system) / static_cast<double>(sysconf(_SC_CLK_TCK));
}

std::string Name(const Options& options, uint64_t number) {
  return options.folders == 0
             ? absl::StrCat(options.name, number)
             : absl::StrCat(options.name, absl::Dec(number % options.folders, absl::kZeroPad5), "/",
                            number);
}

struct Run {
  std::atomic<uint64_t> next{0};
  std::atomic<uint64_t> errors{0};
  std::vector<std::vector<double>> ms;  // of each thread's operations
};

void Report(const std::string& operation, const absl::Status& status, Run& run) {
  if (!status.ok() && run.errors++ == 0) {
    std::cerr << "objects_bench: " << operation << ": " << status << "\n";
  }
}

// Puts each object once; gets random ones until the time is over.
void Work(ObjectStore& store, const Options& options, const std::string& operation, uint32_t thread,
          const std::string& value, Run& run) {
  Rng rng(thread + 1);
  const SteadyTime end = RealClock().SteadyNow() + options.time;
  while (true) {
    const SteadyTime begin = RealClock().SteadyNow();
    if (operation == "put") {
      const uint64_t number = run.next++;
      if (number >= options.objects) {
        return;
      }
      Report(operation, store.Put(Name(options, number), value), run);
    } else {
      if (begin >= end) {
        return;
      }
      const auto got = store.Get(Name(options, rng.Below(options.objects)));
      absl::Status status = got.status();
      if (got.ok() && *got != options.bytes) {
        status = absl::DataLossError(absl::StrCat(*got, " bytes"));
      }
      Report(operation, status, run);
    }
    run.ms[thread].push_back(absl::ToDoubleMilliseconds(RealClock().SteadyNow() - begin));
  }
}

bool Measure(ObjectStore& store, const Options& options, const std::string& operation,
             const std::string& value) {
  std::vector<std::string> pids = {std::to_string(getpid())};
  pids.insert(pids.end(), options.pids.begin(), options.pids.end());
  std::vector<double> before;
  for (const std::string& pid : pids) {
    before.push_back(CpuSeconds(pid));
  }
  Run run;
  run.ms.resize(options.clients);
  const SteadyTime begin = RealClock().SteadyNow();
  std::vector<std::thread> threads;
  for (uint32_t i = 0; i < options.clients; ++i) {
    threads.emplace_back([&, i] { Work(store, options, operation, i, value, run); });
  }
  for (std::thread& thread : threads) {
    thread.join();
  }
  const double seconds = absl::ToDoubleSeconds(RealClock().SteadyNow() - begin);
  std::vector<double> all;
  for (const auto& some : run.ms) {
    all.insert(all.end(), some.begin(), some.end());
  }
  if (all.empty()) {
    return false;
  }
  std::sort(all.begin(), all.end());
  const double count = static_cast<double>(all.size());
  std::vector<double> cpu_ms;
  for (size_t i = 0; i < pids.size(); ++i) {
    cpu_ms.push_back(1000 * (CpuSeconds(pids[i]) - before[i]) / count);
  }
  nlohmann::ordered_json out = {{"operation", operation},
                                {"bytes", options.bytes},
                                {"per_second", count / seconds},
                                {"p50_ms", all[all.size() / 2]},
                                {"p99_ms", all[all.size() * 99 / 100]},
                                {"cpu_ms", cpu_ms.front()},
                                {"cpu_ms_of", std::vector(cpu_ms.begin() + 1, cpu_ms.end())},
                                {"errors", run.errors.load()}};
  std::printf("%s\n", out.dump().c_str());
  std::fflush(stdout);
  return run.errors == 0;
}

int Main(int argc, char** argv) {
  Options options;
  CommandLine line("objects_bench", "Objects of one size, put and got.", "BALLAST_BENCH");
  line.global()
      .Addresses("--cluster", &options.cluster, "HOST:PORT of the shard controllers")
      .Bool("--network", &options.network,
            "as a user whom chunk servers serve by the network only, on their machine too; needs "
            "root")
      .String("--moosefs", &options.moosefs, "HOST:PORT of a master of MooseFS to use instead")
      .String("--library", &options.library, "its client library")
      .Texts("--pid", &options.pids, "a process whose processor time is told, too")
      .String("--name", &options.name, "what the objects' names begin with")
      .Uint("--folders", &options.folders, "so many below it hold as many each; not for MooseFS")
      .String("--operations", &options.operations, "put, get or both, with a comma between")
      .Bytes("--bytes", &options.bytes, "length of an object")
      .Uint("--objects", &options.objects, "how many are put, and got from")
      .Uint("--clients", &options.clients, "threads")
      .Uint("--replicas", &options.replicas, "of what is put; 0: the cluster's default")
      .Duration("--time", &options.time, "how long to get");
  line.ParseOrExit(argc, argv);
  constexpr uid_t kNobody = 65534;
  if (options.network && seteuid(kNobody) != 0) {
    std::cerr << "objects_bench: --network needs root\n";
    return 1;
  }
  const auto store = options.moosefs.empty() ? OpenBallastObjects(options.cluster, options.replicas)
                                             : OpenMooseFs(options.library, options.moosefs);
  if (!store.ok()) {
    std::cerr << "objects_bench: " << store.status() << "\n";
    return 1;
  }
  std::string value(options.bytes, '\0');
  Rng rng(1);
  for (char& byte : value) {
    byte = static_cast<char>(rng.Next());
  }
  bool good = true;
  for (const absl::string_view operation : absl::StrSplit(options.operations, ',')) {
    good &= Measure(**store, options, std::string(operation), value);
  }
  return good ? 0 : 1;
}

}  // namespace
}  // namespace ballast::bench

int main(int argc, char** argv) { return ballast::bench::Main(argc, argv); }
