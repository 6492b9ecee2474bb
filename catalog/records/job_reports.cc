// SPDX-License-Identifier: Apache-2.0
#include "catalog/records/job_reports.h"

#include <unistd.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "catalog/config/overload.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/cluster/nodes.h"
#include "common/types/objects/key.h"

namespace ballast::s3 {
namespace {

constexpr char kJobReportDirectory[] = "job_reports";
constexpr absl::Duration kJobReportInterval = absl::Seconds(1);
constexpr absl::Duration kJobReportRefresh = absl::Minutes(1);
constexpr absl::Duration kJobReportLifetime = absl::Minutes(5);
constexpr absl::Duration kJobReportStopWait = absl::Seconds(1);

std::string JobReportName(const std::string& address) {
  char host[256] = {};
  (void)gethostname(host, sizeof host - 1);
  return absl::StrCat(address, " on ", host);
}

bool IsCurrentJobReport(const v1::ObjectInfo& record) {
  const absl::Time written = absl::FromUnixMillis(static_cast<int64_t>(record.modified_unix_ms()));
  return absl::AbsDuration(RealClock().WallNow() - written) < kJobReportLifetime;
}

v1::Finding::Code CodeOfJobReport(const nlohmann::json& problem) {
  if (problem.contains("overloaded")) return v1::Finding::CODE_OVERLOADED;
  const auto code = problem.find("code");
  const int number = code != problem.end() && code->is_number_integer() ? code->get<int>() : 0;
  return number != 0 && v1::Finding::Code_IsValid(number) ? static_cast<v1::Finding::Code>(number)
                                                          : v1::Finding::CODE_JOB_FAILING;
}

}  // namespace

JobResult ResultOfRecordJob(const absl::Status& status, std::optional<absl::Duration> pause) {
  JobResult result(status, pause);
  result.has_own_finding = client::IsUnreadableRecord(status);
  return result;
}

JobReporter::JobReporter(client::Client& client, const std::string& address)
    : client_(client), name_(JobReportName(address)) {
  job_.Start({.name = "job_reports", .interval = kJobReportInterval}, [this] { return Update(); });
}

JobReporter::~JobReporter() {
  job_.Post([this] {
    if (!stored_.empty()) Remove(name_).IgnoreError();
    stop_.Cancel();
  });
  stop_.WaitFor(kJobReportStopWait);
  stop_.Cancel();
  job_.Stop();
}

absl::Status JobReporter::Update() {
  if (stop_.cancelled()) return absl::OkStatus();
  if (!is_clean_) RETURN_IF_ERROR(RemoveLeftovers());
  const SteadyTime now = RealClock().SteadyNow();
  std::vector<JobProblem> problems = AssessJobs(ListJobs(), now);
  const std::optional<JobProblem> overload = AssessOverload(now);
  if (overload.has_value()) problems.push_back(*overload);
  if (problems.empty()) return stored_.empty() ? absl::OkStatus() : RemoveLeftovers();
  const auto same_code = [](const auto& a, const auto& b) { return a.finding == b.finding; };
  if (absl::c_equal(problems, stored_, same_code) && now < next_refresh_) return absl::OkStatus();
  nlohmann::json record;
  for (const JobProblem& problem : problems) {
    record["problems"].push_back({{"text", problem.text}, {"remedy", problem.remedy}});
    if (problem.finding != 0) record["problems"].back()["code"] = problem.finding;
  }
  if (overload.has_value()) record["problems"].back()["overloaded"] = true;
  is_clean_ = false;
  const client::Records records(client_, kJobReportDirectory);
  RETURN_IF_ERROR(
      records.Store(name_, client::RecordText(record), std::nullopt, {}, &stop_).status());
  is_clean_ = true;
  stored_ = std::move(problems);
  next_refresh_ = now + kJobReportRefresh;
  return absl::OkStatus();
}

// This endpoint's record, and the expired ones of others.
absl::Status JobReporter::RemoveLeftovers() {
  ASSIGN_OR_RETURN(const auto records, client::Records(client_, kJobReportDirectory).List(&stop_));
  for (const auto& [name, record] : records) {
    if (name == name_ || !IsCurrentJobReport(record)) RETURN_IF_ERROR(Remove(name));
  }
  is_clean_ = true;
  stored_.clear();
  return absl::OkStatus();
}

// Records::Remove cannot be cancelled.
absl::Status JobReporter::Remove(const std::string& name) {
  const std::string key = absl::StrCat(kReservedPrefix, kJobReportDirectory, "/", name);
  client::DeleteOptions options;
  options.cancel = &stop_;
  const absl::Status status = client_.Delete(key, options).status();
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

client::Findings FindFailingEndpointJobs(client::Client& client, client::Cancellation* cancel) {
  const auto records =
      client::Records(client, kJobReportDirectory).ReadAll(IsCurrentJobReport, cancel);
  client::Findings findings;
  if (!records.ok()) return findings;
  for (const auto& [name, record] : *records) {
    const auto report = nlohmann::json::parse(record.text, nullptr, /*allow_exceptions=*/false);
    if (!report.contains("problems")) continue;
    const client::Subject subject{v1::Finding::Subject::KIND_MEMBER, "s3gateway " + name};
    for (const nlohmann::json& problem : report["problems"]) {
      if (!client::HasShapeOf(problem, {{"text", ""}, {"remedy", ""}})) continue;
      const v1::Finding::Code code = CodeOfJobReport(problem);
      findings.push_back(
          client::MakeFinding(code, SeverityOfJobFinding(code), subject,
                              absl::StrCat(subject.name, ": ", problem["text"].get<std::string>()),
                              {problem["remedy"].get<std::string>()}));
    }
  }
  return findings;
}

}  // namespace ballast::s3
