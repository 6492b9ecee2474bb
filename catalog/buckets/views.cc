// SPDX-License-Identifier: Apache-2.0
#include "catalog/buckets/views.h"

#include <cstddef>
#include <cstring>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/civil_time.h"
#include "absl/time/time.h"
#include "catalog/buckets/bucket.h"
#include "catalog/buckets/forks.h"
#include "catalog/documents/object_lock.h"
#include "catalog/protocol/errors.h"
#include "catalog/records/records.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/security/crypto.h"
#include "common/types/objects/history.h"

namespace ballast::s3 {
namespace {

uint64_t WallUnixMs() { return static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow())); }

nlohmann::json ViewToJson(const View& view) {
  return {{"bucket", view.of.bucket},
          {"bucket_created_unix_ms", view.bucket_created_unix_ms},
          {"at_unix_ms", view.of.at_unix_ms},
          {"snapshot", view.of.snapshot},
          {"snapshot_id", view.snapshot_id}};
}

absl::Status ShowsNothing(const View& view, absl::string_view why) {
  return WithElement(
      MakeError(kNoSuchBucket, absl::StrCat("there is no view '", view.name, "': ", why)),
      "BucketName", view.name);
}

absl::StatusOr<Bucket> FindSource(Buckets& buckets, const View& view, Freshness freshness) {
  return freshness == Freshness::kRecent ? buckets.Find(view.of.bucket)
                                         : buckets.FindCurrent(view.of.bucket);
}

Bucket SeenThrough(View view, Bucket bucket) {
  view.bucket_generation = bucket.generation;
  bucket.through = std::make_shared<const View>(std::move(view));
  return bucket;
}

absl::StatusOr<Bucket> OpenView(Buckets& buckets, View view, Freshness freshness) {
  ASSIGN_OR_RETURN(Bucket bucket, FindSource(buckets, view, freshness));
  if (bucket.rules_pending && !view.of.snapshot.empty()) {
    ASSIGN_OR_RETURN(bucket, buckets.SettleRules(view.of.bucket));
  }
  if (!view.listed) {
    const absl::Status bound = BindView(view, bucket);
    RETURN_IF_ERROR(absl::IsNotFound(bound) ? ShowsNothing(view, bound.message()) : bound);
  } else if (!IsViewOf(view, bucket)) {
    return ShowsNothing(view, "its bucket or snapshot has been removed");
  }
  return SeenThrough(std::move(view), std::move(bucket));
}

// An empty list stays in the record, so that the shards keep the revision of the bucket's rules.
void StoreSnapshots(const std::vector<Snapshot>& snapshots, Bucket& bucket) {
  nlohmann::json list = nlohmann::json::array();
  for (const Snapshot& snapshot : snapshots) {
    list.push_back({{"id", snapshot.id},
                    {"name", snapshot.name},
                    {"created_unix_ms", snapshot.created_unix_ms}});
    if (snapshot.fork.empty()) continue;
    list.back().update({{"fork", snapshot.fork},
                        {"like_id", snapshot.like_id},
                        {"at_unix_ms", snapshot.at_unix_ms}});
  }
  bucket.snapshots = list.dump();
}

}  // namespace

absl::Status BindView(View& view, const Bucket& bucket) {
  RETURN_IF_ERROR(CheckNoFork(bucket, "it has no views"));
  if (bucket.versioning.empty()) {
    return MakeError(kInvalidBucketState, absl::StrCat("the bucket '", bucket.name,
                                                       "' is not versioned, so it has no views"));
  }
  if (view.of.at_unix_ms > WallUnixMs()) {
    return MakeError(kInvalidBucketName, absl::StrCat("the time is in the future; it is now ",
                                                      CompactTime(WallUnixMs())));
  }
  view.bucket_created_unix_ms = bucket.created_unix_ms;
  if (view.of.snapshot.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Snapshot snapshot, FindSnapshot(bucket, view.of.snapshot));
  view.snapshot_id = snapshot.id;
  return absl::OkStatus();
}

absl::StatusOr<View> ViewOfRecord(const Bucket& record) {
  nlohmann::json stored = nlohmann::json::parse(record.view, nullptr, /*allow_exceptions=*/false);
  const nlohmann::json blank = ViewToJson({});
  for (const auto& [field, value] : blank.items()) {
    if (!stored.is_object() || stored[field].type() != value.type()) {
      return absl::DataLossError(absl::StrCat("the record of view '", record.name, "' is damaged"));
    }
  }
  return View{.name = record.name,
              .of = {.bucket = stored["bucket"],
                     .snapshot = stored["snapshot"],
                     .at_unix_ms = stored["at_unix_ms"]},
              .bucket_created_unix_ms = stored["bucket_created_unix_ms"],
              .snapshot_id = stored["snapshot_id"],
              .listed = true,
              .created_unix_ms = record.created_unix_ms,
              .generation = record.generation};
}

bool IsViewOf(const View& view, const Bucket& bucket) {
  if (bucket.name != view.of.bucket || !bucket.view.empty() ||
      bucket.created_unix_ms != view.bucket_created_unix_ms)
    return false;
  if (view.of.snapshot.empty()) return true;
  const absl::StatusOr<Snapshot> snapshot = FindSnapshot(bucket, view.of.snapshot);
  return snapshot.ok() && snapshot->id == view.snapshot_id;
}

absl::StatusOr<Bucket> FindReadable(Buckets& buckets, const std::string& name,
                                    Freshness freshness) {
  std::optional<ViewName> parsed = ParseViewName(name);
  if (parsed.has_value()) {
    ASSIGN_OR_RETURN(const bool taken, buckets.HasRecord(name));
    if (taken) parsed.reset();
  }
  absl::StatusOr<Bucket> record =
      parsed.has_value() ? Bucket() : buckets.FindRecord(name, freshness);
  // Until its shards have their rules, a new fork would look empty.
  if (record.ok() && record->rules_pending && !record->fork.empty()) {
    ASSIGN_OR_RETURN(const std::optional<Fork> fork, ForkOf(*record));
    if (!fork->ending) return buckets.SettleRules(name);
  }
  if (!record.ok() || (!parsed.has_value() && record->view.empty())) return record;

  // Parsing the records again would cost as much as the rest of a small read.
  const SteadyTime now = RealClock().SteadyNow();
  std::shared_ptr<const View> known = buckets.recent_views().Find(name, now).value_or(nullptr);
  if (known != nullptr && known->generation == record->generation) {
    absl::StatusOr<Bucket> bucket = FindSource(buckets, *known, freshness);
    if (bucket.ok() && bucket->generation == known->bucket_generation) {
      bucket->through = std::move(known);
      return bucket;
    }
  }
  View view{.name = name, .of = parsed.value_or(ViewName())};
  if (!parsed.has_value()) {
    ASSIGN_OR_RETURN(view, ViewOfRecord(*record));
  }
  absl::StatusOr<Bucket> bucket = OpenView(buckets, view, freshness);
  // The snapshot, or versioning, may be newer than the cached record.
  if (!bucket.ok() && freshness == Freshness::kRecent)
    bucket = OpenView(buckets, view, Freshness::kCurrent);
  if (bucket.ok()) buckets.recent_views().Keep(name, now, bucket->through);
  return bucket;
}

std::optional<v1::AsOf> AsOfOf(const Bucket& bucket) {
  if (bucket.through == nullptr) return std::nullopt;
  v1::AsOf as_of;
  if (!ShowsSnapshot(bucket)) {
    as_of.set_unix_ms(bucket.through->of.at_unix_ms);
  } else {
    as_of.set_snapshot_id(bucket.through->snapshot_id);
  }
  return as_of;
}

bool ShowsSnapshot(const Bucket& bucket) {
  return bucket.through != nullptr && !bucket.through->of.snapshot.empty();
}

const std::string& RequestedNameOf(const Bucket& bucket) {
  return bucket.through == nullptr ? bucket.name : bucket.through->name;
}

absl::Status ScanReadable(Buckets& buckets, const client::ListOptions& range,
                          Buckets::Visitor visit) {
  absl::Status failure;
  RETURN_IF_ERROR(buckets.ScanRecords(range, [&](Bucket&& record) {
    if (record.view.empty()) return visit(std::move(record));
    absl::StatusOr<View> view = ViewOfRecord(record);
    if (!view.ok() || !CheckBucketName(view->of.bucket).ok()) return true;
    absl::StatusOr<Bucket> source = buckets.FindRecord(view->of.bucket, Freshness::kCurrent);
    if (source.ok()) {
      return !IsViewOf(*view, *source) || visit(SeenThrough(*std::move(view), *std::move(source)));
    }
    if (ErrorOf(source.status()).name != kNoSuchBucket.name &&
        !client::IsUnreadableRecord(source.status())) {
      failure = source.status();
    }
    return failure.ok();
  }));
  return failure;
}

absl::StatusOr<View> AddView(Buckets& buckets, const std::string& name, const ViewName& of) {
  RETURN_IF_ERROR(CheckBucketName(name));
  ASSIGN_OR_RETURN(const Bucket bucket, buckets.SettleRules(of.bucket));
  View view{.name = name, .of = of, .listed = true, .created_unix_ms = WallUnixMs()};
  RETURN_IF_ERROR(BindView(view, bucket));
  Bucket record;
  record.name = name;
  record.created_unix_ms = view.created_unix_ms;
  record.view = ViewToJson(view).dump();
  ASSIGN_OR_RETURN(const Bucket stored, buckets.FindOrCreate(record));
  if (stored.view != record.view) {
    return MakeError(kBucketAlreadyExists,
                     absl::StrCat("there is already a ", stored.view.empty() ? "bucket" : "view",
                                  " named '", name, "'"));
  }
  view.created_unix_ms = stored.created_unix_ms;
  return view;
}

namespace {

bool IsSnapshotName(absl::string_view name) {
  const auto allowed = [](char c) {
    return absl::ascii_islower(c) || absl::ascii_isdigit(c) || c == '-';
  };
  return !name.empty() && name.size() <= kSnapshotNameBytesMax && absl::c_all_of(name, allowed) &&
         name.front() != '-' && name.back() != '-' && !absl::StrContains(name, "--");
}

std::optional<uint64_t> ParseCompactTime(absl::string_view text) {
  constexpr size_t kDateDigits = 8;
  if (!absl::ConsumeSuffix(&text, "z") || (text.size() != 15 && text.size() != 18)) {
    return std::nullopt;
  }
  for (size_t i = 0; i < text.size(); ++i) {
    if (i == kDateDigits ? text[i] != 't' : !absl::ascii_isdigit(text[i])) return std::nullopt;
  }
  const auto number = [text](size_t begin, size_t digits) {
    int value = 0;
    for (const char digit : text.substr(begin, digits)) value = value * 10 + (digit - '0');
    return value;
  };
  const absl::CivilSecond time(number(0, 4), number(4, 2), number(6, 2), number(9, 2),
                               number(11, 2), number(13, 2));
  // A field that is out of range has been carried into the next one.
  if (time.year() < 1970 || time.month() != number(4, 2) || time.day() != number(6, 2) ||
      time.hour() != number(9, 2) || time.minute() != number(11, 2)) {
    return std::nullopt;
  }
  return static_cast<uint64_t>((time - absl::CivilSecond(1970)) * 1000 + number(15, 3));
}

}  // namespace

std::optional<ViewName> ParseViewName(absl::string_view name) {
  const size_t separator = name.rfind("--");
  if (separator == name.npos) return std::nullopt;
  const absl::string_view bucket = name.substr(0, separator);
  absl::string_view moment = name.substr(separator + 2);
  if (!CheckBucketName(bucket).ok()) return std::nullopt;
  if (absl::ConsumePrefix(&moment, "snap-")) {
    if (!IsSnapshotName(moment)) return std::nullopt;
    return ViewName{.bucket = std::string(bucket), .snapshot = std::string(moment)};
  }
  if (!absl::ConsumePrefix(&moment, "at-")) return std::nullopt;
  const std::optional<uint64_t> unix_ms = ParseCompactTime(moment);
  if (!unix_ms.has_value()) return std::nullopt;
  return ViewName{.bucket = std::string(bucket), .at_unix_ms = *unix_ms};
}

std::string SnapshotViewName(absl::string_view bucket, absl::string_view snapshot) {
  return absl::StrCat(bucket, "--snap-", snapshot);
}

std::string TimeViewName(absl::string_view bucket, uint64_t unix_ms) {
  return absl::StrCat(bucket, "--at-", absl::StripSuffix(CompactTime(unix_ms), "z"),
                      absl::Dec(unix_ms % 1000, absl::kZeroPad3), "z");
}

std::string CompactTime(uint64_t unix_ms) {
  return absl::FormatTime("%Y%m%dt%H%M%Sz", absl::FromUnixMillis(static_cast<int64_t>(unix_ms)),
                          absl::UTCTimeZone());
}

absl::Status CheckSnapshotName(absl::string_view name) {
  return IsSnapshotName(name) ? absl::OkStatus()
                              : absl::InvalidArgumentError(
                                    "a snapshot name has 1 to 63 lower-case letters, digits, and "
                                    "single hyphens between them");
}

uint64_t NewSnapshotId() {
  uint64_t id = 0;
  while (id == 0) std::memcpy(&id, security::RandomBytes(sizeof id).data(), sizeof id);
  return id;
}

absl::StatusOr<std::vector<Snapshot>> SnapshotsOf(const Bucket& bucket) {
  std::vector<Snapshot> snapshots;
  if (bucket.snapshots.empty()) return snapshots;
  const auto damaged = [&bucket] {
    return absl::DataLossError(
        absl::StrCat("the list of snapshots of bucket '", bucket.name, "' is damaged"));
  };
  nlohmann::json list =
      nlohmann::json::parse(bucket.snapshots, nullptr, /*allow_exceptions=*/false);
  if (!list.is_array()) return damaged();
  for (nlohmann::json& entry : list) {
    if (!entry.is_object() || !entry["id"].is_number_unsigned() || !entry["name"].is_string() ||
        !entry["created_unix_ms"].is_number_unsigned()) {
      return damaged();
    }
    snapshots.push_back(
        {.id = entry["id"], .name = entry["name"], .created_unix_ms = entry["created_unix_ms"]});
    if (!entry.contains("fork")) continue;
    if (!entry["fork"].is_string() || !entry["like_id"].is_number_unsigned() ||
        !entry["at_unix_ms"].is_number_unsigned()) {
      return damaged();
    }
    snapshots.back().fork = entry["fork"];
    snapshots.back().like_id = entry["like_id"];
    snapshots.back().at_unix_ms = entry["at_unix_ms"];
  }
  return snapshots;
}

absl::StatusOr<Snapshot> FindSnapshot(const Bucket& bucket, absl::string_view name) {
  ASSIGN_OR_RETURN(std::vector<Snapshot> snapshots, SnapshotsOf(bucket));
  for (Snapshot& snapshot : snapshots) {
    if (snapshot.name == name) return std::move(snapshot);
  }
  return absl::NotFoundError(
      absl::StrCat("the bucket '", bucket.name, "' has no snapshot '", PrintableText(name), "'"));
}

absl::Status AddSnapshot(Bucket& bucket, const Snapshot& snapshot) {
  RETURN_IF_ERROR(CheckSnapshotName(snapshot.name));
  RETURN_IF_ERROR(CheckNoFork(bucket, "it has no snapshots"));
  if (bucket.versioning != kVersioningEnabled) {
    return absl::FailedPreconditionError("a snapshot requires versioning; " +
                                         VersioningAdvice(bucket.name));
  }
  ASSIGN_OR_RETURN(std::vector<Snapshot> snapshots, SnapshotsOf(bucket));
  if (absl::c_any_of(snapshots,
                     [&](const Snapshot& other) { return other.name == snapshot.name; })) {
    return absl::AlreadyExistsError(absl::StrCat("the bucket '", bucket.name,
                                                 "' already has a snapshot '", snapshot.name, "'"));
  }
  if (snapshots.size() >= kSnapshotsMax) {
    return absl::FailedPreconditionError(absl::StrCat("a bucket has at most ", kSnapshotsMax,
                                                      " snapshots and forks; remove one first"));
  }
  snapshots.push_back(snapshot);
  StoreSnapshots(snapshots, bucket);
  return absl::OkStatus();
}

absl::StatusOr<Snapshot> RemoveSnapshot(Bucket& bucket, absl::string_view name) {
  ASSIGN_OR_RETURN(Snapshot removed, FindSnapshot(bucket, name));
  ASSIGN_OR_RETURN(std::vector<Snapshot> snapshots, SnapshotsOf(bucket));
  std::erase_if(snapshots, [&](const Snapshot& snapshot) { return snapshot.id == removed.id; });
  StoreSnapshots(snapshots, bucket);
  return removed;
}

absl::Status CheckNoSnapshots(const Bucket& bucket, absl::string_view refused) {
  ASSIGN_OR_RETURN(const std::vector<Snapshot> snapshots, SnapshotsOf(bucket));
  if (snapshots.empty()) return absl::OkStatus();
  for (const Snapshot& snapshot : snapshots) {
    if (snapshot.fork.empty()) continue;
    return MakeError(
        kInvalidBucketState,
        absl::StrCat("the bucket has the fork '", snapshot.fork, "', so ", refused,
                     "; remove or detach the fork first, or see 'ballast snapshot list'"));
  }
  return MakeError(
      kInvalidBucketState,
      absl::StrCat(
          "the bucket has the snapshot '", snapshots.front().name, "'",
          snapshots.size() == 1 ? "" : absl::StrCat(" and ", snapshots.size() - 1, " more"),
          ", so ", refused, "; see 'ballast snapshot remove'"));
}

absl::Status AddSnapshotRules(const Bucket& bucket, v1::BucketRules& rules) {
  if (bucket.snapshots.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<Snapshot> snapshots, SnapshotsOf(bucket));
  v1::Snapshots& list = *rules.mutable_snapshots();
  for (const Snapshot& snapshot : snapshots) {
    v1::Snapshots::Snapshot& rule = *list.add_snapshots();
    rule.set_id(snapshot.id);
    rule.set_name(snapshot.name);
    rule.set_fork(snapshot.fork);
    rule.set_like_id(snapshot.like_id);
    rule.set_unix_ms(snapshot.at_unix_ms);
  }
  return absl::OkStatus();
}

}  // namespace ballast::s3
