// SPDX-License-Identifier: Apache-2.0
#include "tools/import/report.h"

#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "tools/import/key_plan.h"

namespace ballast::s3::importer {
namespace {

constexpr size_t kListedMax = 10'000;

}  // namespace

void Report::AddFailure(const std::string& bucket, const std::string& key,
                        const std::string& version_id, absl::string_view reason) {
  const absl::MutexLock lock(&mu_);
  // The failure of a whole bucket is always listed.
  if (failures_.size() < kListedMax || key.empty()) {
    failures_.emplace(Item(bucket, key, version_id), reason);
  } else if (!failures_.contains({bucket, key, version_id})) {
    ++unlisted_failures_;
  }
}

void Report::RemoveFailure(const std::string& bucket, const std::string& key,
                           const std::string& version_id) {
  const absl::MutexLock lock(&mu_);
  failures_.erase({bucket, key, version_id});
}

void Report::AddNote(const std::string& bucket, const std::string& subject,
                     const std::string& reason) {
  const absl::MutexLock lock(&mu_);
  if (notes_.size() < kListedMax) {
    notes_.emplace(bucket, subject, reason);
  } else if (!notes_.contains({bucket, subject, reason})) {
    ++unlisted_notes_;
  }
}

bool Report::complete() const {
  const absl::MutexLock lock(&mu_);
  return failures_.empty() && unlisted_failures_ == 0;
}

std::string Report::Text() const {
  std::string text = dry_run_ ? "dry run; nothing was changed\n" : "";
  const auto row = [&](absl::string_view name, uint64_t count, bool always = false) {
    if (always || count != 0) absl::StrAppendFormat(&text, "%-28s%d\n", name, count);
  };
  const char* const copied = dry_run_ ? " to copy" : " copied";
  row("buckets", counts.buckets, true);
  absl::StrAppendFormat(&text, "%-28s%d (%s)\n", absl::StrCat("versions", copied),
                        counts.versions.load(), FormatBytes(counts.bytes));
  row("  verified by size only", counts.size_only);
  row("  with a new ETag", counts.new_etags);
  row(absl::StrCat("delete markers", copied), counts.markers);
  row(absl::StrCat("settings", copied), counts.settings);
  row("already present", counts.present, true);
  row("  with new tags or locks", counts.updated);
  row(dry_run_ ? "to prune" : "pruned", counts.pruned);
  row("only in the destination", counts.extra);
  const absl::MutexLock lock(&mu_);
  if (!notes_.empty()) text += "\nNot carried over:\n";
  for (const auto& [bucket, subject, reason] : notes_) {
    const std::string line =
        absl::StrCat(bucket, bucket.empty() ? "" : ": ", subject, ": ", reason);
    absl::StrAppend(&text, "  ", PrintableText(line), "\n");
  }
  if (unlisted_notes_ != 0) absl::StrAppend(&text, "  and ", unlisted_notes_, " more\n");
  if (!failures_.empty()) text += "\nData that is missing from the destination:\n";
  for (const auto& [item, reason] : failures_) {
    const auto& [bucket, key, version] = item;
    std::string line = key.empty() ? bucket : absl::StrCat(bucket, "/", key);
    if (!version.empty() && version != kNullVersion) absl::StrAppend(&line, " (", version, ")");
    absl::StrAppend(&text, "  ", PrintableText(absl::StrCat(line, ": ", reason)), "\n");
  }
  if (unlisted_failures_ != 0) absl::StrAppend(&text, "  and ", unlisted_failures_, " more\n");
  return text;
}

std::string Report::Json() const {
  using Object = nlohmann::ordered_json;
  Object json = {{"dry_run", dry_run_},
                 {"complete", complete()},
                 {"buckets", counts.buckets.load()},
                 {"versions_copied", counts.versions.load()},
                 {"bytes_copied", counts.bytes.load()},
                 {"verified_by_size_only", counts.size_only.load()},
                 {"etags_changed", counts.new_etags.load()},
                 {"delete_markers_copied", counts.markers.load()},
                 {"settings_copied", counts.settings.load()},
                 {"already_present", counts.present.load()},
                 {"updated", counts.updated.load()},
                 {"pruned", counts.pruned.load()},
                 {"only_in_destination", counts.extra.load()},
                 {"notes", Object::array()},
                 {"failures", Object::array()}};
  const absl::MutexLock lock(&mu_);
  for (const auto& [bucket, subject, reason] : notes_) {
    json["notes"].push_back({{"bucket", bucket}, {"subject", subject}, {"reason", reason}});
  }
  for (const auto& [item, reason] : failures_) {
    const auto& [bucket, key, version] = item;
    json["failures"].push_back(
        {{"bucket", bucket}, {"key", key}, {"version_id", version}, {"reason", reason}});
  }
  json["unlisted_notes"] = unlisted_notes_;
  json["unlisted_failures"] = unlisted_failures_;
  return json.dump(-1, ' ', false, Object::error_handler_t::replace);
}

}  // namespace ballast::s3::importer
