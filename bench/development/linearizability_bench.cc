// SPDX-License-Identifier: Apache-2.0
// How fast tests learn whether a history is linearizable (tests/support/linearizability): one of a
// correct store, and the same with a stale read in it. Times are the processor's time of this
// thread.
#include <cstdio>
#include <ctime>
#include <string>
#include <vector>

#include "common/base/rng.h"
#include "common/cli/command_line.h"
#include "tests/support/linearizability/generated_history.h"
#include "tests/support/linearizability/linearizability.h"

namespace ballast::testing {
namespace {

double CpuNow() {
  timespec now{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return static_cast<double>(now.tv_sec) + 1e-9 * static_cast<double>(now.tv_nsec);
}

// By a client of its own, in the middle.
void PlantStaleRead(std::vector<Operation>& history) {
  Operation operation = history[history.size() / 2];
  operation = {.client = "x",
               .key = operation.key,
               .kind = Operation::Kind::kPut,
               .value = "old",
               .invoked = operation.invoked,
               .returned = operation.invoked};
  for (const char* value : {"old", "new", "old"}) {
    operation.value = value;
    history.push_back(operation);
    operation.invoked = ++operation.returned;
  }
  history.back().kind = Operation::Kind::kGet;
}

bool Measure(const char* what, const std::vector<Operation>& history, Verdict expected) {
  const double begin = CpuNow();
  const Judgement judgement = JudgeHistory(history);
  const double seconds = CpuNow() - begin;
  std::printf("%-38s %8.3f s %12.0f operations/s%s\n", what, seconds,
              static_cast<double>(history.size()) / seconds,
              judgement.verdict == expected ? "" : "  WRONG VERDICT");
  return judgement.verdict == expected;
}

int Main(int argc, char** argv) {
  HistoryOptions options{.operations = 100'000, .clients = 64, .keys = 100, .unknown_pct = 5};
  uint64_t seed = 1;
  CommandLine command_line("linearizability_bench", "Judges histories of a correct store.",
                           "LINEARIZABILITY_BENCH");
  command_line.global()
      .Uint("--operations", &options.operations, "operations in the history")
      .Uint("--clients", &options.clients, "clients, each with one operation at a time")
      .Uint("--keys", &options.keys, "keys")
      .Uint("--unknown-pct", &options.unknown_pct, "mutations of unknown outcome, in percent")
      .Uint("--values", &options.values, "different values written; 0: each is written once")
      .Uint("--seed", &seed, "of all chance");
  command_line.ParseOrExit(argc, argv);
  bool right = true;
  for (const bool generations : {true, false}) {
    options.generations = generations;
    Rng rng(seed);
    std::vector<Operation> history = GenerateHistory(options, rng);
    const std::string with = generations ? "with generations" : "without generations";
    right &= Measure((with + ", correct").c_str(), history, Verdict::kLinearizable);
    PlantStaleRead(history);
    right &= Measure((with + ", stale read").c_str(), history, Verdict::kNotLinearizable);
  }
  return right ? 0 : 1;
}

}  // namespace
}  // namespace ballast::testing

int main(int argc, char** argv) { return ballast::testing::Main(argc, argv); }
