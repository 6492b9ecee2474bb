// SPDX-License-Identifier: Apache-2.0
#include "node/minio/skipped.h"

#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "client/object/versions.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/reserved_keys.h"
#include "tools/import/skipped_data.h"

namespace ballast::standalone {
namespace {

using s3::importer::SkippedData;

constexpr char kSkippedRecord[] = "minio_skipped";
constexpr char kSkipOriginField[] = "origin";
constexpr char kUnlistedField[] = "unlisted";
constexpr char kItemFieldPrefix[] = "item ";
constexpr size_t kSkippedItemBytesMax = KiB(640);  // JSON escapes add up to half, for 1 MiB
constexpr size_t kItemOverheadBytes = 20;
constexpr size_t kItemsNamed = 3;
constexpr int kMissesPerUpdate = 64;
constexpr absl::Duration kSkippedUpdateInterval = absl::Seconds(5);
constexpr absl::Duration kFirstUpdateWait = absl::Seconds(5);

const char* NameOfOrigin(SkipOrigin origin) {
  constexpr const char* kNames[] = {"conversion", "interrupted", "survey", "abandoned"};
  return kNames[static_cast<size_t>(origin)];
}

SkippedData::Item ParseSkippedItem(const std::string& text) {
  const std::pair<std::string, std::string> words = absl::StrSplit(text, absl::MaxSplits(' ', 1));
  SkippedData::Item item{words.second};
  if (!absl::SimpleAtoi(words.first, &item.modified_unix_ms))
    item.modified_unix_ms = SkippedData::kUnknownTime;
  return item;
}

// False also if that cannot be found out.
bool StoreHasItem(client::Client& client, const SkippedData::Item& item,
                  client::Cancellation* cancel) {
  if (item.modified_unix_ms == SkippedData::kUnknownTime) return false;
  if (item.modified_unix_ms == SkippedData::kAnyTime) return client.Stat(item.key, cancel).ok();
  const auto time = static_cast<uint64_t>(item.modified_unix_ms);
  client::ListOptions list;
  list.prefix = item.key;
  list.limit = 64;
  list.cancel = cancel;
  for (std::optional<uint64_t> after;; list.start_after = item.key) {
    const auto page = client::Versions(client).List(list, after);
    if (!page.ok()) return false;
    for (const v1::ObjectInfo& version : page->objects) {
      if (version.key() != item.key) return false;
      if (version.modified_unix_ms() == time || version.first_modified_unix_ms() == time)
        return true;
      after = version.generation();
    }
    if (!page->more || page->objects.empty()) return false;
  }
}

NodeReport IncompleteConversion(absl::string_view why) {
  return {.code = v1::Finding::CODE_CONVERSION_INCOMPLETE,
          .text = PrintableText(absl::StrCat("keep MinIO's files: ", why)),
          .remedy =
              "copy what is missing with 'ballast import'; to give up whatever remains, restart "
              "with --minio-data abandon"};
}

std::optional<NodeReport> ReportOnSkipped(const StartRecord& record) {
  if (record.Field(kSkipOriginField) == NameOfOrigin(SkipOrigin::kInterrupted)) {
    return IncompleteConversion("the conversion was not finished, so buckets may be incomplete");
  }
  uint64_t unlisted = 0;
  if (!absl::SimpleAtoi(record.Field(kUnlistedField), &unlisted)) {
    return IncompleteConversion("the record of what the conversion skipped is damaged");
  }
  uint64_t count = unlisted;
  std::vector<std::string> names;
  for (const auto& [field, value] : record.fields) {
    if (!absl::StartsWith(field, kItemFieldPrefix)) continue;
    ++count;
    if (names.size() == kItemsNamed) continue;
    const std::string key = ParseSkippedItem(value).key;
    absl::string_view name = key;
    if (absl::ConsumePrefix(&name, kReservedPrefix)) absl::ConsumePrefix(&name, "s3/");
    names.emplace_back(name);
  }
  if (count == 0) return std::nullopt;
  if (unlisted != 0) names.push_back(absl::StrCat(unlisted, " whose import cannot be detected"));
  return IncompleteConversion(absl::StrCat("the conversion skipped ", count,
                                           " of its versions and identities, including ",
                                           absl::StrJoin(names, ", ")));
}

}  // namespace

absl::Status RecordSkippedData(client::Client& client, SkipOrigin origin,
                               const SkippedData& skipped) {
  StartRecord record = {.name = kSkippedRecord,
                        .fields = {{kSkipOriginField, NameOfOrigin(origin)}}};
  uint64_t unlisted = skipped.unlisted;
  size_t bytes = 0;
  for (const SkippedData::Item& item : skipped.items) {
    if (StoreHasItem(client, item, nullptr)) continue;
    const std::string value = absl::StrCat(item.modified_unix_ms, " ", item.key);
    bytes += kItemOverheadBytes + absl::CEscape(value).size();
    if (bytes > kSkippedItemBytesMax) {
      ++unlisted;
    } else {
      record.fields.emplace(absl::StrCat(kItemFieldPrefix, record.fields.size()), value);
    }
  }
  record.fields[kUnlistedField] = absl::StrCat(unlisted);
  return ReplaceStartRecord(client, record);
}

SkippedDataWatch::SkippedDataWatch(client::Client& client, s3::importer::MinioDisks disks,
                                   Publish publish)
    : client_(client), disks_(std::move(disks)), publish_(std::move(publish)) {
  // A survey takes as long as the disks are large, and has a finding meanwhile.
  job_.Start({.name = "minio_skipped",
              .interval = kSkippedUpdateInterval,
              .timeout = absl::InfiniteDuration()},
             [this] { return Run(); });
}

JobResult SkippedDataWatch::Run() {
  const absl::StatusOr<bool> missing = Update();
  if (!missing.value_or(true)) return {absl::OkStatus(), absl::InfiniteDuration()};
  if (!missing.ok() && !shown_.cancelled() && !stop_.cancelled()) {
    Show(IncompleteConversion(absl::StrCat("it is not known whether all data was converted (",
                                           missing.status().message(), ")")));
  }
  JobResult result(missing.status());
  result.has_own_finding = true;
  return result;
}

SkippedDataWatch::~SkippedDataWatch() {
  stop_.Cancel();
  job_.Stop();
}

std::string SkippedDataWatch::Caution() const {
  shown_.WaitFor(kFirstUpdateWait);
  const absl::MutexLock lock(&mu_);
  return caution_;
}

absl::StatusOr<bool> SkippedDataWatch::Update() {
  ASSIGN_OR_RETURN(StartRecord record, ReadStartRecord(client_, kSkippedRecord, &stop_));
  if (record.generation == 0) {
    if (disks_.paths.empty()) {
      Show(std::nullopt);
      return false;
    }
    RETURN_IF_ERROR(Survey());
    ASSIGN_OR_RETURN(record, ReadStartRecord(client_, kSkippedRecord, &stop_));
  }
  RETURN_IF_ERROR(DropImported(record));
  const std::optional<NodeReport> report = ReportOnSkipped(record);
  const bool is_unsure =
      !disks_.paths.empty() && record.Field(kSkipOriginField) == NameOfOrigin(SkipOrigin::kSurvey);
  Show(report, is_unsure ? "keep MinIO's files if version 1.0 converted them with "
                           "--skip-unconvertible or gave up: it did not record damaged or "
                           "unfinished objects. --minio-data abandon ends this note"
                         : "");
  return report.has_value();
}

absl::Status SkippedDataWatch::Survey() {
  if (!migration_.has_surveyed()) {
    publish_(NodeReport{
        .code = v1::Finding::CODE_CONVERSION_INCOMPLETE,
        .text = "keep MinIO's files: they are being checked for data that was not converted"});
  }
  return migration_.Run(client_, disks_, stop_);
}

absl::Status SkippedDataWatch::DropImported(StartRecord& record) {
  const size_t before = record.fields.size();
  auto next = record.fields.lower_bound(checked_until_);
  for (int misses = 0; next != record.fields.end() && misses < kMissesPerUpdate;) {
    if (absl::StartsWith(next->first, kItemFieldPrefix) &&
        StoreHasItem(client_, ParseSkippedItem(next->second), &stop_)) {
      next = record.fields.erase(next);
    } else {
      ++next;
      ++misses;
    }
  }
  checked_until_ = next == record.fields.end() ? "" : next->first;
  return record.fields.size() == before ? absl::OkStatus() : WriteStartRecord(client_, record);
}

void SkippedDataWatch::Show(std::optional<NodeReport> report, std::string caution) {
  if (report.has_value()) caution = report->text;
  if (report.has_value() && !shown_.cancelled())
    LogWarning("ballastd.conversion_incomplete", {{"what", caution}});
  publish_(std::move(report));
  {
    const absl::MutexLock lock(&mu_);
    caution_ = std::move(caution);
  }
  shown_.Cancel();
}

}  // namespace ballast::standalone
