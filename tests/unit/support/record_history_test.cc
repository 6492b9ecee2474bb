// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <sstream>
#include <string>
#include <vector>

#include "common/base/rng.h"
#include "gtest/gtest.h"
#include "tests/support/linearizability/history_file.h"

namespace ballast::testing {
namespace {

bool ApplyToRecord(const RecordOperation& operation, RecordOperation::Fields& record) {
  RecordOperation::Fields before = record;
  for (const RecordOperation::Case& c : operation.cases) {
    bool applies = true;
    for (const auto& [name, value] : c.equal) applies &= before[name] == value;
    for (const auto& [name, value] : c.unequal) applies &= before[name] != value;
    if (!applies) continue;
    for (const auto& [name, source] : c.copy) record[name] = before[source];
    for (const auto& [name, value] : c.set) record[name] = value;
    return true;
  }
  return false;
}

// Tries all orders; shares nothing with the search.
bool SomeOrderFollows(const RecordOperation::Fields& record,
                      const std::vector<const RecordOperation*>& rest) {
  uint64_t first_return = UINT64_MAX;
  for (const RecordOperation* operation : rest) {
    first_return = std::min(first_return, operation->returned.value_or(UINT64_MAX));
  }
  if (first_return == UINT64_MAX) return true;
  for (const RecordOperation* next : rest) {
    RecordOperation::Fields after = record;
    if (next->invoked > first_return || !ApplyToRecord(*next, after)) continue;
    std::vector<const RecordOperation*> others = rest;
    std::erase(others, next);
    if (SomeOrderFollows(after, others)) return true;
  }
  return false;
}

RecordOperation RandomRecordOperation(Rng& rng) {
  const auto name = [&] { return rng.OneIn(2) ? "x" : "y"; };
  const auto value = [&] { return std::string(rng.Below(3), 'v'); };
  RecordOperation operation;
  operation.invoked = rng.Below(10);
  if (!rng.OneIn(3)) operation.returned = operation.invoked + rng.Below(6);
  operation.cases.resize(rng.Between(1, 2));
  for (RecordOperation::Case& c : operation.cases) {
    if (rng.OneIn(2)) c.equal = {{name(), value()}};
    if (rng.OneIn(4)) c.unequal = {{name(), value()}};
    if (rng.OneIn(4)) c.copy = {{name(), name()}};
    if (rng.OneIn(2)) c.set = {{name(), value()}};
  }
  return operation;
}

HistoryReport ReportOnRecords(const std::string& text) {
  std::istringstream lines(text);
  return ReportOnRecordHistory(lines);
}

TEST(RecordHistoryTest, AgreesWithTryingAllOrders) {
  constexpr int kSeeds = 2000;
  int good = 0;
  for (uint64_t seed = 0; seed < kSeeds; ++seed) {
    Rng rng(seed);
    std::vector<RecordOperation> history(rng.Between(2, 7));
    std::vector<const RecordOperation*> all;
    for (RecordOperation& operation : history) {
      operation = RandomRecordOperation(rng);
      all.push_back(&operation);
    }
    const bool explained = SomeOrderFollows({}, all);
    good += explained;
    ASSERT_EQ(JudgeRecordHistory(history).verdict,
              explained ? Verdict::kLinearizable : Verdict::kNotLinearizable)
        << "seed " << seed;
  }
  EXPECT_GT(good, kSeeds / 4);
  EXPECT_LT(good, kSeeds * 3 / 4);
}

TEST(RecordHistoryTest, MarksTheOperationThatNoOrderExplains) {
  const std::string moved = R"({"key":"a","text":"set","invoked":1,"cases":[{"set":{"x":"1"}}]})"
                            "\n"
                            R"({"key":"a","text":"move","invoked":2,"returned":3,)"
                            R"("cases":[{"unless":{"x":""},"copy":{"y":"x"},"set":{"x":""}}]})"
                            "\n"
                            R"({"key":"a","text":"read","invoked":4,"returned":5,"cases":)";
  EXPECT_EQ(ReportOnRecords(moved + R"([{"if":{"x":"","y":"1"}}]})").text,
            "linearizable: 3 operations on 1 keys\n");
  EXPECT_EQ(ReportOnRecords(moved + R"([{"if":{"x":"1"}}]})").text,
            "not linearizable\nkey a: no order explains the operation marked with *:\n"
            "  [1, ?]  set\n  [2, 3]  move\n* [4, 5]  read\n");
}

TEST(RecordHistoryTest, RefusesMalformedOperations) {
  for (const char* rest : {R"("returned":3})", R"("cases":[1]})", R"("cases":[{"if":{"x":1}}]})",
                           R"("cases":[{"when":{}}]})", R"("returned":1,"cases":[]})"}) {
    const HistoryReport report =
        ReportOnRecords(std::string(R"({"key":"a","text":"t","invoked":2,)") + rest);
    EXPECT_EQ(report.exit_code, HistoryReport::kMalformed) << rest;
  }
}

}  // namespace
}  // namespace ballast::testing
