// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/skipped_data.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "catalog/records/records.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/objects/key.h"
#include "importer/minio/disk_store.h"
#include "importer/minio/disks/deployment.h"
#include "importer/minio/disks/key_walker.h"

namespace ballast::s3::importer {
namespace {

struct IdentityDirectory {
  const char* kind;
  absl::string_view in_minio;
  absl::string_view in_store;
};
constexpr IdentityDirectory kIdentityDirectories[] = {
    {"user", "users/", client::kUserDirectory},
    {"key", "service-accounts/", "access_keys"},
    {"group", "groups/", client::kUserGroupDirectory},
    {"policy", "policies/", client::kNamedPolicyDirectory}};

// Every import keeps the time, so it identifies a version unless another one shares it.
int64_t IdentifyingTime(const History& history, const std::string& version_id) {
  const auto found =
      absl::c_find_if(history, [&](const Entry& entry) { return entry.version_id == version_id; });
  if (found == history.end() || version_id.empty()) return SkippedData::kUnknownTime;
  const int64_t time = found->modified_unix_ms;
  const auto has_time = [time](const Entry& entry) { return entry.modified_unix_ms == time; };
  return absl::c_count_if(history, has_time) == 1 ? time : SkippedData::kUnknownTime;
}

absl::Status AddCompressedVersions(const minio::Deployment& deployment, const std::string& bucket,
                                   const client::Cancellation& cancel, SkippedData& skipped) {
  constexpr size_t kItemsMax = 20'000;
  minio::KeyWalker walker(deployment, bucket, "");
  while (!cancel.cancelled()) {
    ASSIGN_OR_RETURN(const auto stored, walker.Next());
    if (stored == nullptr) return absl::OkStatus();
    const History history = HistoryOf(stored);
    for (const Entry& entry : history) {
      if (!entry.obstacle.ok() || !entry.stored->content.is_compressed) continue;
      if (skipped.items.size() >= kItemsMax) {
        ++skipped.unlisted;
      } else {
        skipped.items.push_back(
            {absl::StrCat(bucket, "/", stored->key), IdentifyingTime(history, entry.version_id)});
      }
    }
  }
  return absl::CancelledError("interrupted");
}

}  // namespace

absl::StatusOr<std::vector<IdentityFile>> ListIdentityFiles(const minio::Deployment& deployment) {
  std::vector<IdentityFile> files;
  minio::KeyWalker walker(deployment, minio::kSystemBucket, minio::kIdentityPrefix);
  while (true) {
    ASSIGN_OR_RETURN(const auto stored, walker.Next());
    if (stored == nullptr) return files;
    if (stored->versions.empty()) continue;
    if (stored->versions.back().record.is_marker || stored->versions.back().is_dangling) continue;
    if (minio::KindOfIdentityFile(stored->key) == minio::IdentityKind::kNone) {
      if (stored->files.empty())
        files.push_back({"", "", absl::StrCat(minio::kSystemBucket, "/", stored->key)});
      continue;
    }
    for (const IdentityDirectory& directory : kIdentityDirectories) {
      absl::string_view path = absl::StripPrefix(stored->key, minio::kIdentityPrefix);
      if (!absl::ConsumePrefix(&path, directory.in_minio)) continue;
      const std::string name(path.substr(0, path.rfind('/')));
      files.push_back(
          {directory.kind, name, absl::StrCat(kReservedPrefix, directory.in_store, "/", name)});
    }
  }
}

absl::StatusOr<SkippedData> ListSkippedData(const MinioDisks& disks, const Report& report) {
  ASSIGN_OR_RETURN(const minio::Deployment deployment, disks.Open());
  const auto failed = report.FailedVersions();
  SkippedData skipped{{}, report.failure_count() - failed.size()};
  bool has_unreadable_identity = false;
  History history;
  for (const auto& [bucket, key, version_id] : failed) {
    has_unreadable_identity |= bucket == minio::kSystemBucket;
    if (bucket == minio::kSystemBucket) continue;
    const std::string name = absl::StrCat(bucket, "/", key);
    if (!key.empty() && (skipped.items.empty() || skipped.items.back().key != name)) {
      ASSIGN_OR_RETURN(const auto stored, minio::LoadKey(deployment, bucket, key));
      history = HistoryOf(stored);
    }
    skipped.items.push_back({name, IdentifyingTime(history, version_id)});
  }
  const std::vector<std::string> lines = report.NoteLines();
  const std::set<std::string> notes(lines.begin(), lines.end());
  ASSIGN_OR_RETURN(const auto files, ListIdentityFiles(deployment));
  for (const IdentityFile& file : files) {
    const std::string subject = PrintableText(absl::StrCat(file.kind, " ", file.name, ": "));
    const auto note = notes.lower_bound(subject);
    if (has_unreadable_identity || (note != notes.end() && absl::StartsWith(*note, subject))) {
      skipped.items.push_back({file.record});
    }
  }
  return skipped;
}

absl::StatusOr<DiskSurvey> SurveyAsVersion1(MinioDisks disks, const client::Cancellation& cancel) {
  disks.kms_secret_key.clear();
  disks.skips_locked = true;
  ASSIGN_OR_RETURN(DiskSurvey survey, SurveyDisks(disks, cancel));
  ASSIGN_OR_RETURN(const minio::Deployment deployment, disks.Open());
  ASSIGN_OR_RETURN(const auto buckets, minio::ListTopDirectories(deployment));
  for (const std::string& bucket : buckets)
    RETURN_IF_ERROR(AddCompressedVersions(deployment, bucket, cancel, survey.skipped));
  return survey;
}

}  // namespace ballast::s3::importer
