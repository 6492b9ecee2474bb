// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/report.h"

#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"

namespace ballast::s3::importer {
namespace {

constexpr size_t kListedMax = 10'000;

}  // namespace

void Report::AddFailure(const std::string& bucket, const std::string& key,
                        const std::string& version_id, absl::string_view reason, Failure kind,
                        absl::string_view code) {
  const absl::MutexLock lock(&mu_);
  ++failures_by_kind_[kind];
  // The failure of a whole bucket is always listed.
  if (failures_.size() < kListedMax || key.empty()) {
    failures_.emplace(Item(bucket, key, version_id),
                      Cause{std::string(reason), kind, std::string(code)});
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
                     const std::string& reason, absl::string_view code) {
  const absl::MutexLock lock(&mu_);
  if (notes_.size() < kListedMax) {
    notes_.emplace(Item(bucket, subject, reason), code);
  } else if (!notes_.contains({bucket, subject, reason})) {
    ++unlisted_notes_;
  }
}

bool Report::HasFailure(const std::string& bucket, const std::string& key,
                        const std::string& version_id, Failure kind) const {
  const absl::MutexLock lock(&mu_);
  const auto found = failures_.find({bucket, key, version_id});
  return found != failures_.end() && found->second.kind == kind;
}

uint64_t Report::failures_of(Failure kind) const {
  const absl::MutexLock lock(&mu_);
  return failures_by_kind_.contains(kind) ? failures_by_kind_.at(kind) : 0;
}

uint64_t Report::failure_count() const {
  const absl::MutexLock lock(&mu_);
  return failures_.size() + unlisted_failures_;
}

std::vector<Report::Item> Report::FailedVersions() const {
  const absl::MutexLock lock(&mu_);
  std::vector<Item> items;
  items.reserve(failures_.size());
  for (const auto& [item, failure] : failures_) items.push_back(item);
  return items;
}

std::vector<std::string> Report::FailureLines(absl::string_view code) const {
  const absl::MutexLock lock(&mu_);
  std::vector<std::string> lines;
  for (const auto& [item, failure] : failures_) {
    if (!code.empty() && failure.code != code) continue;
    const auto& [bucket, key, version] = item;
    std::string line = key.empty() ? bucket : absl::StrCat(bucket, "/", key);
    if (!version.empty() && version != kNullVersion) absl::StrAppend(&line, " (", version, ")");
    lines.push_back(PrintableText(absl::StrCat(line, line.empty() ? "" : ": ", failure.reason)));
  }
  return lines;
}

std::vector<std::string> Report::NoteLines(absl::string_view code) const {
  const absl::MutexLock lock(&mu_);
  std::vector<std::string> lines;
  for (const auto& [item, own_code] : notes_) {
    if (!code.empty() && own_code != code) continue;
    const auto& [bucket, subject, reason] = item;
    lines.push_back(
        PrintableText(absl::StrCat(bucket, bucket.empty() ? "" : ": ", subject, ": ", reason)));
  }
  return lines;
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
  row(absl::StrCat("identities", copied), counts.identities);
  row("already present", counts.present, true);
  row("  new tags, locks or ACLs", counts.updated);
  row(dry_run_ ? "to prune" : "pruned", counts.pruned);
  row("only in the destination", counts.extra);
  row("keys deleted from the disks", counts.consumed);
  const std::vector<std::string> notes = NoteLines();
  const std::vector<std::string> failures = FailureLines();
  const auto list = [&text](const char* title, const std::vector<std::string>& lines,
                            uint64_t more) {
    if (!lines.empty()) absl::StrAppend(&text, "\n", title, ":\n");
    for (const std::string& line : lines) absl::StrAppend(&text, "  ", line, "\n");
    if (more != 0) absl::StrAppend(&text, "  and ", more, " more\n");
  };
  const absl::MutexLock lock(&mu_);
  list("Not carried over", notes, unlisted_notes_);
  list("Data that is missing from the destination", failures, unlisted_failures_);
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
                 {"identities_copied", counts.identities.load()},
                 {"keys_consumed", counts.consumed.load()},
                 {"already_present", counts.present.load()},
                 {"updated", counts.updated.load()},
                 {"pruned", counts.pruned.load()},
                 {"only_in_destination", counts.extra.load()},
                 {"notes", Object::array()},
                 {"failures", Object::array()}};
  const absl::MutexLock lock(&mu_);
  for (const auto& [item, code] : notes_) {
    const auto& [bucket, subject, reason] = item;
    json["notes"].push_back({{"bucket", bucket}, {"subject", subject}, {"reason", reason}});
  }
  for (const auto& [item, failure] : failures_) {
    const auto& [bucket, key, version] = item;
    json["failures"].push_back(
        {{"bucket", bucket}, {"key", key}, {"version_id", version}, {"reason", failure.reason}});
  }
  json["unlisted_notes"] = unlisted_notes_;
  json["unlisted_failures"] = unlisted_failures_;
  return json.dump(-1, ' ', false, Object::error_handler_t::replace);
}

}  // namespace ballast::s3::importer
