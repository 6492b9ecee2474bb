// SPDX-License-Identifier: Apache-2.0
// check_history FILE: whether what clients saw is linearizable, for tests in other languages. The
// format is in linearizability/history_file.h. Exit 0: it is; 1: it is not; 2: misuse, or no such
// history; 3: undecided, which is no pass either.
#include <cstdio>
#include <fstream>
#include <string>

#include "common/cli/command_line.h"
#include "tests/support/linearizability/history_file.h"

int main(int argc, char** argv) {
  using ballast::testing::HistoryReport;
  std::string path;
  bool records = false;
  ballast::testing::SearchLimits limits;
  ballast::CommandLine command_line(
      "check_history", "Says whether a history of operations is linearizable.", "CHECK_HISTORY");
  command_line.global()
      .Positional("FILE", &path, "the history, one operation a line in JSON")
      .Bool("--records", &records, "the keys are records of several fields, not registers")
      .Uint("--steps-max", &limits.steps_max, "steps that the search may take for each key");
  command_line.ParseOrExit(argc, argv);
  std::ifstream lines(path, std::ios::binary);
  if (!lines) {
    std::fprintf(stderr, "check_history: cannot open %s\n", path.c_str());
    return HistoryReport::kMalformed;
  }
  const HistoryReport report = records ? ballast::testing::ReportOnRecordHistory(lines, limits)
                                       : ballast::testing::ReportOnHistory(lines, limits);
  std::fputs(report.text.c_str(), report.exit_code == HistoryReport::kMalformed ? stderr : stdout);
  return report.exit_code;
}
