// SPDX-License-Identifier: Apache-2.0
#include "tests/support/linearizability/history_file.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"

namespace ballast::testing {
namespace {

using Json = nlohmann::json;
using Kind = Operation::Kind;
using Outcome = Operation::Outcome;

// Takes the members of one line, each by its type, and remembers the first thing that is wrong.
class Members {
 public:
  explicit Members(Json line) : line_(std::move(line)) {}

  std::optional<uint64_t> Number(const char* name) {
    const Json member = Take(name);
    if (member.is_null()) return std::nullopt;
    if (!member.is_number_unsigned()) Fail(name, " is no whole number from 0 to 2^64-1");
    return member.is_number_unsigned() ? member.get<uint64_t>() : 0;
  }

  std::optional<std::string> Text(const char* name) {
    const Json member = Take(name);
    if (member.is_null()) return std::nullopt;
    if (member.is_string()) return member.get<std::string>();
    if (!member.is_number_unsigned()) Fail(name, " is neither text nor a whole number");
    return member.dump();
  }

  RecordOperation::Fields Fields(const char* name) {
    const Json member = Take(name);
    if (member.is_null()) return {};
    const auto is_text = [](const Json& value) { return value.is_string(); };
    if (!member.is_object() || !std::all_of(member.begin(), member.end(), is_text)) {
      Fail(name, " is no object of texts");
      return {};
    }
    return member.get<RecordOperation::Fields>();
  }

  std::vector<Json> Objects(const char* name) {
    const Json member = Take(name);
    const auto is_object = [](const Json& value) { return value.is_object(); };
    if (!member.is_array() || !std::all_of(member.begin(), member.end(), is_object)) {
      Fail(name, " is no array of objects");
      return {};
    }
    return member.get<std::vector<Json>>();
  }

  template <typename T>
  T OneOf(const char* name, const std::map<std::string, T>& names) {
    const auto found = names.find(Needed(name, Text(name)));
    if (found == names.end()) Fail(name, " has an unknown value");
    return found == names.end() ? T() : found->second;
  }

  template <typename T>
  T Needed(const char* name, std::optional<T> member) {
    if (!member) Fail(name, " is missing");
    return member ? *std::move(member) : T();
  }

  // After all were taken.
  absl::Status status() {
    if (!line_.empty()) Fail(PrintableText(line_.begin().key()), " is no member of an operation");
    return problem_.empty() ? absl::OkStatus() : absl::InvalidArgumentError(problem_);
  }

 private:
  Json Take(const char* name) {
    const auto found = line_.find(name);
    if (found == line_.end()) return nullptr;
    Json member = std::move(*found);
    line_.erase(found);
    return member;
  }
  void Fail(const std::string& name, const char* what) {
    if (problem_.empty()) problem_ = absl::StrCat("\"", name, "\"", what);
  }

  Json line_;
  std::string problem_;
};

absl::StatusOr<Operation> ReadOperation(Members members) {
  Operation operation;
  operation.client = members.Needed("client", members.Text("client"));
  operation.key = members.Needed("key", members.Text("key"));
  operation.kind = members.OneOf<Kind>(
      "op",
      {{"put", Kind::kPut}, {"delete", Kind::kDelete}, {"get", Kind::kGet}, {"stat", Kind::kStat}});
  operation.outcome = members.OneOf<Outcome>("outcome", {{"ok", Outcome::kOk},
                                                         {"absent", Outcome::kAbsent},
                                                         {"refused", Outcome::kRefused},
                                                         {"failed", Outcome::kFailed},
                                                         {"unknown", Outcome::kUnknown}});
  operation.value = members.Text("value");
  operation.if_generation = members.Number("if_generation");
  operation.generation = members.Number("generation").value_or(0);
  operation.invoked = members.Needed("invoked", members.Number("invoked"));
  const std::optional<uint64_t> returned = members.Number("returned");
  operation.returned = operation.outcome == Outcome::kUnknown
                           ? returned.value_or(0)
                           : members.Needed("returned", returned);
  RETURN_IF_ERROR(members.status());
  RETURN_IF_ERROR(ValidateOperation(operation));
  return operation;
}

absl::StatusOr<RecordOperation> ReadRecordOperation(Members members) {
  RecordOperation operation;
  operation.key = members.Needed("key", members.Text("key"));
  operation.text = members.Needed("text", members.Text("text"));
  operation.invoked = members.Needed("invoked", members.Number("invoked"));
  operation.returned = members.Number("returned");
  for (Json& object : members.Objects("cases")) {
    Members of_case(std::move(object));
    operation.cases.push_back({.equal = of_case.Fields("if"),
                               .unequal = of_case.Fields("unless"),
                               .copy = of_case.Fields("copy"),
                               .set = of_case.Fields("set")});
    RETURN_IF_ERROR(of_case.status());
  }
  RETURN_IF_ERROR(members.status());
  if (operation.returned && *operation.returned < operation.invoked) {
    return absl::InvalidArgumentError("it returned before it was invoked");
  }
  return operation;
}

template <typename AnyOperation>
absl::StatusOr<std::vector<AnyOperation>> ReadLines(std::istream& lines,
                                                    absl::StatusOr<AnyOperation> (*read)(Members)) {
  std::vector<AnyOperation> history;
  for (std::string line; std::getline(lines, line);) {
    Json json = Json::parse(line, nullptr, /*allow_exceptions=*/false);
    absl::StatusOr<AnyOperation> operation = json.is_object()
                                                 ? read(Members(std::move(json)))
                                                 : absl::InvalidArgumentError("no JSON object");
    if (!operation.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", history.size() + 1, ": ", operation.status().message()));
    }
    history.push_back(*std::move(operation));
  }
  if (lines.bad()) return absl::InvalidArgumentError("the history cannot be read");
  return history;
}

template <typename History>
HistoryReport ReportOn(const absl::StatusOr<History>& history,
                       Judgement (*judge)(const History&, const SearchLimits&),
                       const SearchLimits& limits) {
  if (!history.ok()) {
    return {HistoryReport::kMalformed, absl::StrCat(history.status().message(), "\n")};
  }
  if (history->empty()) return {HistoryReport::kMalformed, "there is no operation\n"};
  const Judgement judgement = judge(*history, limits);
  switch (judgement.verdict) {
    case Verdict::kLinearizable:
      return {HistoryReport::kLinearizable,
              absl::StrCat("linearizable: ", history->size(), " operations on ", judgement.keys,
                           " keys\n")};
    case Verdict::kNotLinearizable:
      return {HistoryReport::kNotLinearizable,
              absl::StrCat("not linearizable\n", judgement.explanation)};
    case Verdict::kUndecided:
      break;
  }
  return {HistoryReport::kUndecided, absl::StrCat("undecided\n", judgement.explanation)};
}

}  // namespace

absl::StatusOr<std::vector<Operation>> ReadHistory(std::istream& lines) {
  return ReadLines(lines, ReadOperation);
}

HistoryReport ReportOnHistory(std::istream& lines, const SearchLimits& limits) {
  return ReportOn(ReadHistory(lines), JudgeHistory, limits);
}

HistoryReport ReportOnRecordHistory(std::istream& lines, const SearchLimits& limits) {
  return ReportOn(ReadLines(lines, ReadRecordOperation), JudgeRecordHistory, limits);
}

}  // namespace ballast::testing
