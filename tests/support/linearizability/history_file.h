// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <istream>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "tests/support/linearizability/linearizability.h"
#include "tests/support/linearizability/operation.h"

namespace ballast::testing {

// Histories as text: each line an operation as a JSON object, in any order.
//
//   {"client": 3, "key": "a", "op": "put", "value": "x", "if_generation": 4,
//    "invoked": 12, "returned": 15, "outcome": "ok", "generation": 5}
//
// op: put, delete, get, stat; outcome: ok, absent, refused, failed, unknown; all as Operation has
// them. client, key, op, invoked and outcome are needed, `returned` too unless the outcome is
// unknown; null is the same as nothing. Numbers are whole, 0..2^64-1; clients and values may be
// numbers or text, where 5 is the same as "5".

// INVALID_ARGUMENT names the line and what is wrong with it. Empty lines are wrong, too.
absl::StatusOr<std::vector<Operation>> ReadHistory(std::istream& lines);

// What `check_history` says and how it exits.
struct HistoryReport {
  enum ExitCode { kLinearizable = 0, kNotLinearizable = 1, kMalformed = 2, kUndecided = 3 };
  ExitCode exit_code = kMalformed;
  std::string text;  // lines
};
// A history without any operation counts as malformed: it shows nothing.
HistoryReport ReportOnHistory(std::istream& lines, const SearchLimits& limits = {});

// The same for a history of records, whose lines have the members of RecordOperation:
//
//   {"key": "a", "text": "move x to y", "invoked": 12, "returned": 15,
//    "cases": [{"if": {"y": ""}, "unless": {"x": ""}, "copy": {"y": "x"}, "set": {"x": ""}}]}
//
// `returned` and each member of a case may be left out.
HistoryReport ReportOnRecordHistory(std::istream& lines, const SearchLimits& limits = {});

}  // namespace ballast::testing
