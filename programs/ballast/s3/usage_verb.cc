// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <set>
#include <vector>

#include "absl/strings/str_replace.h"
#include "admin/usage/report.h"
#include "catalog/objects/object_facts.h"
#include "catalog/objects/restore_planners.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "programs/ballast/output/text_output.h"
#include "programs/ballast/s3/verbs.h"
#include "protos/admin_usage.pb.h"

namespace ballast::s3 {
namespace {

struct UsageFlags {
  std::string by = "bucket";
  std::string tag;
  std::string since = "30d";
  std::string until;
  bool csv = false;
  api::ReportUsageRequest request;  // set by the check
};

absl::Status CheckUsageFlags(UsageFlags& flags, const Given& given) {
  if (flags.csv && given.contains("--json")) return client::Misuse("--csv excludes --json");
  const absl::Time now = RealClock().WallNow();
  const auto parse = [now](const std::string& text, const char* flag) -> absl::StatusOr<uint64_t> {
    ASSIGN_OR_RETURN(const absl::Time time,
                     ParseRewindTime(text, now, absl::LocalTimeZone(), flag));
    return std::max<int64_t>(1, absl::ToUnixMillis(time));
  };
  flags.request.set_by(flags.by);
  flags.request.set_tag(flags.tag);
  ASSIGN_OR_RETURN(const uint64_t since, parse(flags.since, "--since"));
  flags.request.set_since_unix_ms(since);
  if (given.contains("--until")) {
    ASSIGN_OR_RETURN(const uint64_t until, parse(flags.until, "--until"));
    flags.request.set_until_unix_ms(until);
  }
  return usage::PlanRange(flags.request, now).status();
}

// A spreadsheet may read any other cell as a formula, a number or a date, even in quotes.
std::string CsvTextCell(const std::string& name) {
  const bool is_text = name.empty() || absl::ascii_isalpha(name.front());
  return absl::StrCat("\"", is_text ? "" : "'",
                      absl::StrReplaceAll(PrintableText(name), {{"\"", "\"\""}}), "\"");
}

std::string UsageCsv(const api::UsageReport& report, const std::string& by) {
  std::set<std::string> classes = {"STANDARD"};
  for (const api::UsageRow& row : report.rows()) {
    for (const api::StoredBytes& stored : row.classes()) classes.insert(stored.storage_class());
  }
  const bool stores = by != "key";
  if (!stores) classes.clear();
  std::string text =
      absl::StrCat(by, ",owner,requests,client_errors,server_errors,received_bytes,sent_bytes",
                   stores ? ",stored_bytes,growth_bytes,average_stored_bytes" : "");
  for (const std::string& name : classes) absl::StrAppend(&text, ",", name, "_bytes");
  for (const api::UsageRow& row : report.rows()) {
    const api::Traffic& traffic = row.traffic();
    absl::StrAppend(&text, "\n", CsvTextCell(row.name()), ",", CsvTextCell(row.user()), ",",
                    traffic.requests(), ",", traffic.client_errors(), ",", traffic.server_errors(),
                    ",", traffic.received_bytes(), ",", traffic.sent_bytes());
    if (stores) {
      absl::StrAppend(&text, ",", row.stored_bytes(), ",", row.growth_bytes(), ",",
                      row.average_stored_bytes());
    }
    for (const std::string& name : classes) {
      const auto found = std::ranges::find(row.classes(), name, &api::StoredBytes::storage_class);
      absl::StrAppend(&text, ",", found == row.classes().end() ? 0 : found->size_bytes());
    }
  }
  return text + "\n";
}

std::string UsageTable(const api::UsageReport& report, const std::string& by) {
  using enum client::Table::Align;
  client::Table table({kLeft, kLeft, kRight, kRight, kRight, kRight, kRight, kRight, kLeft});
  const auto add = [&](std::vector<std::string> cells) {
    if (by == "user" || by == "tag") cells[1].clear();
    if (by == "key") cells.resize(6);
    table.Row(std::move(cells));
  };
  add({by, "owner", "requests", "errors", "in", "out", "stored", "growth", "classes"});
  for (const api::UsageRow& row : report.rows()) {
    const api::Traffic& traffic = row.traffic();
    std::string classes;
    for (const api::StoredBytes& stored : row.classes()) {
      absl::StrAppend(&classes, classes.empty() ? "" : ", ", stored.storage_class(), " ",
                      FormatBytes(stored.size_bytes()));
    }
    const char* const unnamed = by == "user" ? "(anonymous)" : "(none)";
    add({row.name().empty() ? unnamed : PrintableKey(row.name()), PrintableText(row.user()),
         absl::StrCat(traffic.requests()),
         absl::StrCat(traffic.client_errors() + traffic.server_errors()),
         FormatBytes(traffic.received_bytes()), FormatBytes(traffic.sent_bytes()),
         FormatBytes(row.stored_bytes()),
         (row.growth_bytes() < 0 ? "-" : "+") + FormatBytes(std::abs(row.growth_bytes())),
         classes});
  }
  return absl::StrCat(report.own_only() ? "your usage" : "usage", " from ",
                      XmlDate(report.since_unix_ms()), " until ", XmlDate(report.until_unix_ms()),
                      "\n", table.ToString());
}

absl::Status RunUsage(client::Command& command, const UsageFlags& flags) {
  ASSIGN_OR_RETURN(const auto report, command.Call<api::UsageReport>(flags.request));
  if (report.unreadable_records() > 0) {
    client::Note(absl::StrCat("warning: the report lacks ", report.unreadable_records(),
                              " of its records, which cannot be read"));
  }
  return flags.csv ? client::Print(UsageCsv(report, flags.by))
                   : PrintEither(command, report, UsageTable(report, flags.by));
}

}  // namespace

void AddUsageVerb(client::Verbs& verbs) {
  const auto flags = std::make_shared<UsageFlags>();
  verbs
      .Add("usage", "Show requests, traffic and stored bytes by bucket, user, key or tag", flags,
           RunUsage, CheckUsageFlags)
      .NoEnvironment()
      .String("--by", &flags->by, "What a row is: bucket, user, key or tag")
      .String("--tag", &flags->tag,
              "With --by tag: only the bucket tags with this KEY or KEY=VALUE")
      .String("--since", &flags->since,
              "Beginning: 2026-12-01T00:00:00Z, local '2026-12-01 08:00', or an age such as 12h")
      .String("--until", &flags->until, "End, in the same form (default: now)")
      .Bool("--csv", &flags->csv, "Print comma-separated values, with sizes in bytes")
      .Footer(
          "The range is widened to whole hours, or beyond a week to whole days in UTC.\n"
          "Example: ballast usage --by tag --tag team --since 30d --csv");
}

}  // namespace ballast::s3
