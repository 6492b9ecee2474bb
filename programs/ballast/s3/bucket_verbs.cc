// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "admin/rate_limits.h"
#include "admin/request_checks.h"
#include "catalog/buckets/deleted_buckets.h"
#include "catalog/buckets/expiry_clock.h"
#include "catalog/documents/setting_table.h"
#include "catalog/objects/object_facts.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "programs/ballast/output/text_output.h"
#include "programs/ballast/s3/verbs.h"
#include "protos/admin_clock.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::s3 {
namespace {

struct BucketFlags {
  std::string bucket;
  std::string quota;
  std::optional<uint64_t> quota_bytes;
  bool object_lock = false;
  std::string compression;
};

std::string LockText(const api::Bucket& bucket) {
  if (bucket.has_default_retention()) return bucket.default_retention();
  return bucket.object_lock() ? "on" : "off";
}

absl::Status RunBucketCreate(client::Command& command, const BucketFlags& flags) {
  api::CreateBucketRequest request;
  request.set_bucket(flags.bucket);
  request.set_object_lock(flags.object_lock);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::CreateBucketResponse>(request));
  return PrintEither(command, response, absl::StrCat("bucket ", response.bucket(), " is ready\n"));
}

std::string ForkNotes(const api::ListBucketsResponse& response) {
  std::string text;
  for (const api::Bucket& bucket : response.buckets()) {
    if (!bucket.has_fork()) continue;
    absl::StrAppend(&text, bucket.name(), " is a fork of ", ForkText(bucket.fork()),
                    "; what it inherits is counted there\n");
  }
  return text;
}

absl::Status RunBucketList(client::Command& command) {
  using enum client::Table::Align;
  ASSIGN_OR_RETURN(const auto response,
                   command.Call<api::ListBucketsResponse>(api::ListBucketsRequest()));
  client::Table table({kLeft, kRight, kRight, kRight, kLeft, kLeft, kLeft, kLeft});
  table.Row({"bucket", "objects", "used", "quota", "versioning", "lock", "encryption", "undo"});
  for (const api::Bucket& bucket : response.buckets()) {
    table.Row({bucket.name(), absl::StrCat(bucket.objects()), FormatBytes(bucket.used_bytes()),
               QuotaText(bucket), bucket.versioning(), LockText(bucket),
               bucket.default_encryption() ? "by default" : "on request", UndoText(bucket)});
  }
  return PrintEither(command, response, table.ToString() + ForkNotes(response));
}

absl::Status RunBucketUsage(client::Command& command, const BucketFlags& flags) {
  using enum client::Table::Align;
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListBucketsResponse>(
                                            RequestFor<api::ListBucketsRequest>(flags.bucket)));
  client::Table table({kLeft, kRight, kRight, kRight, kRight, kRight, kRight});
  table.Row(
      {"bucket", "objects", "noncurrent versions", "delete markers", "uploads", "used", "quota"});
  const auto both = [](uint64_t count, uint64_t bytes) {
    return absl::StrCat(count, " (", FormatBytes(bytes), ")");
  };
  for (const api::Bucket& bucket : response.buckets()) {
    table.Row({bucket.name(), both(bucket.objects(), bucket.object_bytes()),
               both(bucket.noncurrent_versions(), bucket.noncurrent_bytes()),
               absl::StrCat(bucket.delete_markers()), both(bucket.uploads(), bucket.upload_bytes()),
               FormatBytes(bucket.used_bytes()), QuotaText(bucket)});
  }
  return PrintEither(command, response, table.ToString() + ForkNotes(response));
}

absl::Status RunBucketQuota(client::Command& command, const BucketFlags& flags) {
  api::SetQuotaRequest set;
  set.set_bucket(flags.bucket);
  set.set_quota_bytes(flags.quota_bytes.value_or(0));
  ASSIGN_OR_RETURN(const auto bucket, flags.quota_bytes.has_value()
                                          ? command.Call<api::Bucket>(set)
                                          : command.GetBucket(flags.bucket));
  const bool full = bucket.quota_bytes() != 0 && bucket.used_bytes() >= bucket.quota_bytes();
  return PrintEither(
      command, bucket,
      absl::StrCat(bucket.name(), ": quota ", QuotaText(bucket), ", used ",
                   FormatBytes(bucket.used_bytes()), full ? "; S3 writes are refused\n" : "\n"));
}

absl::Status CheckQuota(BucketFlags& flags, const Given& given) {
  if (flags.bucket.empty()) return client::Misuse("BUCKET: the name is empty");
  if (!given.contains("SIZE")) return absl::OkStatus();
  ASSIGN_OR_RETURN(flags.quota_bytes, admin::ParseQuota(flags.quota));
  return absl::OkStatus();
}

absl::Status RunBucketCompression(client::Command& command, const BucketFlags& flags) {
  api::SetBucketCompressionRequest set;
  set.set_bucket(flags.bucket);
  set.set_compression(flags.compression);
  ASSIGN_OR_RETURN(const auto bucket, flags.compression.empty() ? command.GetBucket(flags.bucket)
                                                                : command.Call<api::Bucket>(set));
  std::string state = bucket.compression();
  if (state.empty()) {
    state = "follows the store";
    // A key may have rights to the bucket alone.
    if (const auto store = command.Call<v1::Settings>(api::GetSettingsRequest()); store.ok()) {
      state += store->compression() == v1::COMPRESSION_ON ? " (on)" : " (off)";
    }
  }
  return PrintEither(
      command, bucket,
      absl::StrCat(bucket.name(), ": compression ", state,
                   bucket.default_encryption() ? "; encrypted objects are never compressed" : "",
                   "\n"));
}

absl::Status CheckCompression(const BucketFlags& flags, const Given& given) {
  if (flags.bucket.empty()) return client::Misuse("BUCKET: the name is empty");
  return given.contains("MODE") ? ParseCompression(flags.compression).status() : absl::OkStatus();
}

// `bucket limit` and `user limit`.

struct LimitFlags {
  std::string name;
  client::FlagText requests;
  client::FlagText bandwidth;
  api::RateLimits change;
};

absl::Status ParseLimitFlags(LimitFlags& flags) {
  if (flags.requests.has_value()) {
    ASSIGN_OR_RETURN(const uint64_t requests, admin::ParseRequestLimit(*flags.requests));
    flags.change.set_requests_per_second(requests);
  }
  if (flags.bandwidth.has_value()) {
    ASSIGN_OR_RETURN(const uint64_t bytes, admin::ParseBandwidthLimit(*flags.bandwidth));
    flags.change.set_bytes_per_second(bytes);
  }
  return absl::OkStatus();
}

template <typename Subject, typename Get, typename Set>
absl::Status RunLimit(client::Command& command, const LimitFlags& flags) {
  const auto get = RequestFor<Get>(flags.name);
  auto set = RequestFor<Set>(flags.name);
  *set.mutable_limits() = flags.change;
  const bool changes = flags.requests.has_value() || flags.bandwidth.has_value();
  ASSIGN_OR_RETURN(const Subject subject,
                   changes ? command.Call<Subject>(set) : command.Call<Subject>(get));
  return PrintEither(
      command, subject,
      absl::StrCat("limits of ", subject.name(), ": ", admin::LimitsText(subject.limits()), "\n"));
}

void AddLimitVerb(client::Verbs& verbs, const std::string& noun, const std::string& placeholder,
                  const std::string& example,
                  absl::Status (*run)(client::Command&, const LimitFlags&)) {
  const auto flags = std::make_shared<LimitFlags>();
  verbs
      .Add(noun + " limit",
           absl::StrCat("Show or set the request and bandwidth limits of a ", noun), flags, run,
           ParseLimitFlags)
      .Positional(placeholder, &flags->name, "The " + noun)
      .NoEnvironment()
      .String("--requests", &flags->requests, "Requests per second at each endpoint, or none")
      .String("--bandwidth", &flags->bandwidth,
              "Bytes per second at each endpoint, such as 50MiB, or none")
      .Footer(absl::StrCat("Requests over a limit are delayed. Example: ballast ", noun, " limit ",
                           example, " --requests 100 --bandwidth 50MiB"));
}

std::string ClockEffectsText(const api::ClockState& state) {
  std::string text;
  const auto add = [&text](uint64_t delay_ms, const std::string& effect) {
    if (delay_ms == 0) return;
    absl::StrAppend(&text, "  ", effect, " (delayed by up to ", ExpiryDelayText(delay_ms), ")\n");
  };
  add(state.lifecycle_delay_ms(),
      "lifecycle rules delete what is due in " + absl::StrJoin(state.lifecycle_buckets(), ", "));
  add(state.delays().retention_ms(), "object locks end on their dates, also in compliance mode");
  add(state.delays().undo_ms(), "deleted objects are erased if their undo window has passed");
  add(state.delays().uploads_ms(), "abandoned uploads are aborted");
  return text;
}

std::string ClockStateText(const api::ClockState& state, bool confirmed) {
  std::string text = absl::StrCat(
      "the store's clock shows ", client::TimeText(state.unix_ms()),
      state.synchronized() ? " and is synchronized\n" : " and is not known to be synchronized\n");
  const std::string effects = ClockEffectsText(state);
  if (confirmed) {
    absl::StrAppend(&text, "confirmed: everything expires by its recorded date\n", effects);
  } else if (effects.empty()) {
    absl::StrAppend(&text,
                    "no delay of an hour or more is known; if a lock outlasts its date, run "
                    "'ballast clock --confirm'\n");
  } else {
    absl::StrAppend(
        &text,
        "if it is and was correct, run 'ballast clock --confirm', which cannot be undone. Then:\n",
        effects);
  }
  if (!effects.empty() && state.delays().retention_ms() == 0) {
    // The masters do not know every delay.
    absl::StrAppend(&text, "  any lock that has outlasted its date ends\n");
  }
  return text;
}

absl::Status RunClock(client::Command& command, bool confirm) {
  api::ConfirmClockRequest request;
  request.set_unix_ms(absl::ToUnixMillis(RealClock().WallNow()));
  ASSIGN_OR_RETURN(const auto state, confirm
                                         ? command.Call<api::ClockState>(request)
                                         : command.Call<api::ClockState>(api::GetClockRequest()));
  return PrintEither(command, state, ClockStateText(state, confirm));
}

void AddClockVerb(client::Verbs& verbs) {
  const auto confirm = std::make_shared<bool>(false);
  verbs
      .Add("clock", "Show or end a delay of expiry after downtime or a change of the clock",
           confirm, RunClock)
      .Bool("--confirm", confirm.get(),
            "Declare that the clock is and was correct; this can delete objects and end locks "
            "whose date has passed")
      .Environment("")
      .Footer("Without --confirm, it shows what that would do.\nExample: ballast clock --confirm");
}

}  // namespace

std::string ForkText(const api::Fork& fork) {
  if (fork.has_snapshot()) return absl::StrCat(fork.parent(), " at snapshot ", fork.snapshot());
  return fork.has_at_unix_ms() ? absl::StrCat(fork.parent(), " at ", XmlDate(fork.at_unix_ms()))
                               : fork.parent();
}

std::string QuotaText(const api::Bucket& bucket) {
  return bucket.quota_bytes() == 0 ? "none" : FormatBytes(bucket.quota_bytes());
}

std::string UndoText(const api::Bucket& bucket) {
  if (!bucket.has_undo() || bucket.undo().window_ms() == 0) return "off";
  const std::string window = UndoWindowText(bucket.undo().window_ms());
  return absl::StrCat(
      window, ", back to ",
      absl::FormatTime(
          "%Y-%m-%dT%H:%M:%SZ",
          absl::FromUnixMillis(static_cast<int64_t>(bucket.undo().complete_from_unix_ms()) + 999),
          absl::UTCTimeZone()),
      ", holds ", FormatBytes(bucket.undo().deleted_bytes()));
}

void AddLimitVerbs(client::Verbs& verbs) {
  AddLimitVerb(verbs, "bucket", "BUCKET", "photos",
               RunLimit<api::Bucket, api::GetBucketRequest, api::SetBucketLimitsRequest>);
  AddLimitVerb(verbs, "user", "NAME", "alice",
               RunLimit<api::User, api::GetUserRequest, api::SetUserLimitsRequest>);
}

void AddBucketVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<BucketFlags>();
  verbs.Add("bucket", "Create, show, configure and remove S3 buckets");
  verbs.Add("bucket create", "Create a private bucket, unless it exists", flags, RunBucketCreate)
      .Positional("BUCKET", &flags->bucket, "Bucket name")
      .Bool("--object-lock", &flags->object_lock, "Enable object lock and versioning, permanently")
      .Footer("Example: ballast bucket create photos");
  verbs.AddPlain("bucket list", "List the buckets with their size and settings", RunBucketList);
  verbs
      .Add("bucket usage", "Show what objects, versions and incomplete uploads occupy", flags,
           RunBucketUsage)
      .Positional("BUCKET", &flags->bucket, "Bucket name (default: all buckets)", false)
      .Footer("Sizes are those of one copy. Example: ballast bucket usage photos");
  verbs
      .Add("bucket quota", "Show or set the most that S3 clients may store in a bucket", flags,
           RunBucketQuota, CheckQuota)
      .Positional("BUCKET", &flags->bucket, "Bucket name")
      .Positional("SIZE", &flags->quota,
                  "Limit for all versions and incomplete uploads, such as 500GiB, or none", false)
      .Footer("A change takes effect within a second. Example: ballast bucket quota photos 500GiB");
  verbs
      .Add("bucket compression", "Show or set whether a bucket's new objects are compressed", flags,
           RunBucketCompression, CheckCompression)
      .Positional("BUCKET", &flags->bucket, "Bucket name")
      .Positional("MODE", &flags->compression,
                  "on, off, or default to follow 'ballast settings --compression'", false)
      .Footer("Stored objects do not change. Example: ballast bucket compression logs on");
  client::AddBucketClassVerb(verbs);
  AddClockVerb(verbs);
}

}  // namespace ballast::s3
