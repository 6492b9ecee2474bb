// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/minio/conversion.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "catalog/keys/auto_encryption.h"
#include "catalog/records/records.h"
#include "client/public/client.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/cli/stop_signal.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "importer/backup/install.h"
#include "importer/minio/disk_config.h"
#include "importer/s3/destination_space.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/membership/enrollment.h"
#include "programs/ballastd/minio/preparation.h"
#include "programs/ballastd/start/key_wrapping.h"
#include "programs/ballastd/start/start_wait.h"
#include "s3/endpoint.h"

namespace ballast::standalone {
namespace {

// The converter calls the router of an endpoint of its own, because the public one does not exist yet.

// Exists only while the public endpoint does not serve.
inline constexpr char kConversionKeyId[] = "ballastd-minio-conversion";

absl::Status RemoveConversionKey(client::Client& client) {
  const absl::Status removed = client::AccessKeys(client).Remove(kConversionKeyId);
  return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
}

// Also creates that key. `options` are those of the public endpoint.
absl::StatusOr<std::unique_ptr<s3::Endpoint>> StartConversionEndpoint(client::Client& client,
                                                                      s3::EndpointOptions options) {
  constexpr absl::Duration kLongerThanAConversion = absl::Hours(24 * 365);
  options.http = {.address = "127.0.0.1"};
  options.website_http.reset();
  options.domains = options.website_domains = {};
  options.access_log = options.audit_log = "";
  options.request_metrics = options.counts_usage = false;
  options.lifecycle_interval = kLongerThanAConversion;
  RETURN_IF_ERROR(RemoveConversionKey(client));
  RETURN_IF_ERROR(client::AccessKeys(client)
                      .Create({.id = kConversionKeyId, .secret = "", .buckets = {}})
                      .status());
  return s3::Endpoint::Start(options, client);
}

// As s3::importer::FollowRights, whose result goes to `notes`.
absl::Status FollowRightsOfMinio(client::Client& client, const s3::importer::MinioDisks& disks,
                                 const s3::EndpointOptions& endpoint, client::Cancellation& cancel,
                                 std::vector<std::string>& notes) {
  ASSIGN_OR_RETURN(const auto own, StartConversionEndpoint(client, endpoint));
  const auto problems = s3::importer::FollowRights(
      client, disks, {.router = &own->router(), .key_id = kConversionKeyId}, cancel);
  RETURN_IF_ERROR(RemoveConversionKey(client));
  RETURN_IF_ERROR(problems.status());
  for (const std::string& problem : *problems)
    notes.push_back("a change in MinIO was NOT applied: " + problem);
  return absl::OkStatus();
}

// FAILED_PRECONDITION for a start that could not do that.
absl::Status RefuseEarlierRights(const absl::Status& failure, const std::string& import_advice) {
  return absl::FailedPreconditionError(
      absl::StrCat("MinIO has changed users or buckets since the conversion, and this start cannot "
                   "follow that (",
                   failure.message(),
                   "). Add --minio-data ignore for as long as you keep MinIO's files. The store "
                   "has the earlier rights until you ",
                   import_advice));
}

constexpr char kConversionRecord[] = "minio_conversion";
constexpr char kConversionState[] = "state";
constexpr char kStateCopying[] = "copying";
constexpr char kStateCopied[] = "copied";
constexpr char kStateDone[] = "done";
constexpr char kStateUnknown[] = "unknown";
constexpr char kDeploymentField[] = "deployment";
constexpr char kLastWriteField[] = "last_write_unix_ns";
constexpr char kConsumedField[] = "consumed";
constexpr char kFollowedField[] = "followed_write_unix_ns";

constexpr absl::Duration kProgressLogInterval = absl::Seconds(10);
constexpr uint32_t kKeysBesideMinio = 8;

using Stage = s3::importer::ConversionOptions::Stage;

absl::Status SetAutoEncryption(client::Client& client, bool on, const s3::KeyFiles& keys) {
  absl::Status status =
      on ? s3::EnableAutoEncryption(client, keys) : s3::DisableAutoEncryption(client);
  if (!absl::IsUnimplemented(status) && !absl::IsFailedPrecondition(status)) return status;
  return absl::FailedPreconditionError(
      absl::StrCat("MINIO_KMS_AUTO_ENCRYPTION: ", status.message()));
}

// The times of MinIO's last write, as of the conversion and now, in Unix nanoseconds.
struct LaterRun {
  int64_t converted = 0;
  int64_t last_write = 0;
};

// None unless MinIO has run on `disks` since the conversion.
std::optional<LaterRun> FindLaterRun(const StartRecord& record,
                                     const std::vector<std::string>& disks) {
  LaterRun run;
  if (!absl::SimpleAtoi(record.Field(kLastWriteField), &run.converted)) return std::nullopt;
  run.last_write = LastMinioWrite(disks);
  return run.last_write > run.converted ? std::optional(run) : std::nullopt;
}

}  // namespace

MinioConversion::MinioConversion(ConversionFlags flags, std::vector<std::string> directories,
                                 Show show)
    : flags_(std::move(flags)), directories_(std::move(directories)), show_(std::move(show)) {
  source_ = flags_.Source();
  for (const std::string& directory : directories_) {
    const std::string disk = backup::EnclosingDisk(directory);
    if (!disk.empty() && HasMinioData(disk)) source_.paths.push_back(disk);
    if (!HasMinioData(directory)) continue;
    notes_.push_back(directory +
                     " holds MinIO data, which is not served; copy it with 'ballast import "
                     "--from-disks' and all of MinIO's disks");
  }
}

absl::Status MinioConversion::Prepare(bool peers, bool joins) {
  if (source_.paths.empty() || absl::c_any_of(directories_, IsExistingDisk))
    return absl::OkStatus();
  for (const std::string& disk : source_.paths) RETURN_IF_ERROR(CheckMayNestStore(disk));
  if (flags_.mode == "ignore" || joins) return absl::OkStatus();
  if (!flags_.hosts.empty()) return TakeOverFromMinio();
  if (!peers) return Survey();
  return absl::FailedPreconditionError(absl::StrCat(
      source_.paths.front(),
      " holds MinIO data, which is not converted with --peers, because the other "
      "machines would serve partial buckets. Start this machine alone first, name the disks "
      "by MinIO's URLs instead, or pass --minio-data ignore"));
}

absl::Status MinioConversion::Run(Store& store, const s3::EndpointOptions& endpoint) {
  client::Client& client = store.client();
  // The disks of a store that was converted keep their nested directories.
  const bool has_nested = absl::c_any_of(
      directories_, [](const std::string& path) { return !backup::EnclosingDisk(path).empty(); });
  if (has_nested || store.joined() || !flags_.hosts.empty()) RETURN_IF_ERROR(JoinMachines(store));
  if (flags_.auto_encryption.has_value()) {
    RETURN_IF_ERROR(SetAutoEncryption(client, *flags_.auto_encryption,
                                      {endpoint.encryption_key_file, endpoint.kms_secret_key}));
  }
  if (!has_nested && !machines_.leads()) return absl::OkStatus();
  if (store.joined() && flags_.hosts.empty()) {
    NoteUnusedData("was not converted on a machine that joined a cluster");
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(LoadRecord(client));
  RETURN_IF_ERROR(CheckPreparedState(flags_, record_, !source_.paths.empty()));
  const std::string state = record_.Field(kConversionState);
  if (state.empty()) {
    ASSIGN_OR_RETURN(is_new_store_, IsUnused(client));
    if (source_.paths.empty() || !is_new_store_ || flags_.mode == "ignore" || !sees_all_disks()) {
      NoteUnusedData("was not converted");
      return absl::OkStatus();
    }
  } else if (state != kStateCopying) {
    RETURN_IF_ERROR(FollowLaterRun(client, endpoint));
    return flags_.mode == "abandon" ? RecordSkippedData(client, SkipOrigin::kAbandoned)
                                    : absl::OkStatus();
  } else if (flags_.mode == "ignore") {
    notes_.emplace_back("the conversion of MinIO's data was given up; buckets may be incomplete");
    if (is_prepared()) RETURN_IF_ERROR(RestoreUndoWindows(client));
    RETURN_IF_ERROR(s3::importer::AdoptConfiguration(client, source_, /*gives_up=*/true, notes_));
    RETURN_IF_ERROR(RecordSkippedData(client, SkipOrigin::kInterrupted));
    RETURN_IF_ERROR(RemoveConversionKey(client));
    return SetState(client, kStateCopied);
  } else if (source_.paths.empty() || !sees_all_disks()) {
    return absl::FailedPreconditionError(
        "the conversion of MinIO's data is incomplete, and its files are gone; put them back, or "
        "start "
        "with --minio-data ignore to serve what was converted");
  }
  absl::Status status = Convert(store, endpoint);
  if (status.ok() || cancel_.cancelled()) return status;
  // What has failed while a machine was down is repeated when that is back.
  is_new_store_ = false;
  survey_.reset();
  machines_.Poll().IgnoreError();
  return machines_.TakeOutage()
             ? absl::UnavailableError("a machine was down; the conversion resumes")
             : status;
}

// Otherwise a return to Ballast would undo what has been revoked in MinIO meanwhile.
absl::Status MinioConversion::FollowLaterRun(client::Client& client,
                                             const s3::EndpointOptions& endpoint) {
  const std::optional<LaterRun> run = FindLaterRun(record_, source_.paths);
  if (flags_.mode == "ignore" || !record_.Field(kConsumedField).empty() || !run.has_value() ||
      record_.Field(kFollowedField) == absl::StrCat(run->last_write)) {
    return absl::OkStatus();
  }
  const bool is_distributed = !flags_.hosts.empty();
  const absl::Status followed =
      is_distributed ? absl::UnimplementedError("that needs all its machines")
                     : FollowRightsOfMinio(client, source_, endpoint, cancel_, notes_);
  if (!followed.ok()) {
    if (LastChangeOfMinioRights(source_.paths) <= run->converted) return absl::OkStatus();
    return RefuseEarlierRights(followed, ImportAdvice(source_.paths, is_distributed));
  }
  record_.fields[kFollowedField] = absl::StrCat(run->last_write);
  return WriteStartRecord(client, record_);
}

absl::Status MinioConversion::JoinMachines(Store& store) {
  RETURN_IF_ERROR(machines_.Join(
      store, [this](absl::string_view why) { show_(std::string(why)).IgnoreError(); }));
  if (!machines_.leads() || source_.paths.empty() || flags_.mode == "ignore" || survey_.has_value())
    return absl::OkStatus();
  // As on one machine, a wrong key is refused before anything is converted.
  RETURN_IF_ERROR(LoadRecord(store.client()));
  return record_.generation == 0 ? Survey() : absl::OkStatus();
}

// Without a readable state nothing is converted, because the store may have newer data than MinIO.
absl::Status MinioConversion::LoadRecord(client::Client& client) {
  ASSIGN_OR_RETURN(record_, ReadStartRecordOrBlank(client, kConversionRecord));
  if (record_.generation == 0 || !record_.Field(kConversionState).empty()) return absl::OkStatus();
  absl::Status key = client::AccessKeys(client).Get(kConversionKeyId).status();
  const bool interrupted = key.ok() || client::IsUnreadableRecord(key);
  if (!interrupted && !absl::IsNotFound(key)) return key;
  record_.fields[kConversionState] = interrupted ? kStateCopying : kStateUnknown;
  if (!interrupted || flags_.mode == "ignore") return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the conversion of MinIO's data is incomplete, and its record is unreadable; start with "
      "--minio-data ignore to serve what was converted, and copy the rest with 'ballast import'");
}

absl::Status MinioConversion::Convert(Store& store, const s3::EndpointOptions& endpoint) {
  client::Client& client = store.client();
  const bool resumes_consuming = !record_.Field(kConsumedField).empty();
  if (!survey_.has_value()) RETURN_IF_ERROR(Survey());
  RETURN_IF_ERROR(SettleKeyWrapping(store, directories_, /*is_checked=*/true, notes_));
  RETURN_IF_ERROR(Begin(store));
  CrashIfTested("conversion_begun");
  ASSIGN_OR_RETURN(const s3::importer::ConversionResult result, Copy(store, endpoint));
  if (flags_.prepares()) return absl::OkStatus();
  CrashIfTested("conversion_copied");
  RETURN_IF_ERROR(AwaitCluster(nullptr, [this] { return machines_.Poll(); }));
  RETURN_IF_ERROR(CheckMinioWasIdle(last_write_));
  RETURN_IF_ERROR(Judge(result));
  RETURN_IF_ERROR(s3::importer::AdoptConfiguration(client, source_, /*gives_up=*/false, notes_));
  RETURN_IF_ERROR(RecordSkippedData(client, SkipOrigin::kConversion, result.skipped));
  RETURN_IF_ERROR(RemoveConversionKey(client));
  RETURN_IF_ERROR(SetState(client, kStateCopied));
  CrashIfTested("conversion_recorded");

  LogInfo("ballastd.converted", {{"versions", survey_->versions}});
  notes_.push_back(SummarizeConversion(*survey_, result, resumes_consuming));
  for (const std::string& note : SelectConversionNotes(result.notes)) notes_.push_back(note);
  return absl::OkStatus();
}

absl::Status MinioConversion::RestrictRoot(client::Client& client, client::AccessKey& first_key) {
  if (record_.Field(kConversionState) == kStateCopying)  // the start goes on after a damaged record
    return absl::DataLossError("the conversion is incomplete: the new store's metadata is damaged");
  const RootAccessSources sources = {flags_.root_user, first_key.id, flags_.root_access,
                                     [this] { return ReadRootRestriction(); }};
  ASSIGN_OR_RETURN(const std::string note, ApplyRootAccess(client, sources));
  if (!note.empty()) notes_.push_back(note);
  first_key.disabled = !note.empty() && first_key.id == flags_.root_user;
  return absl::OkStatus();
}

std::optional<RootRestriction> MinioConversion::ReadRootRestriction() {
  const bool converted = record_.generation != 0;
  if (source_.paths.empty() || !sees_all_disks() || !(converted || is_new_store_))
    return std::nullopt;
  const auto stored = s3::importer::ReadRootAccess(source_);
  const absl::Status problem = stored.ok() ? stored->allowed.status() : stored.status();
  // Neither an empty store nor the remains of disks that were cleaned up justify a lockout.
  if (!problem.ok() && (!converted || (!stored.ok() && !awaits_first_key()))) return std::nullopt;
  RootRestriction restriction;
  if (stored.ok()) restriction.keys = stored->service_accounts;
  if (!problem.ok()) {
    restriction.reason = absl::StrCat(
        "MinIO's configuration, which may disable them, is unreadable (", problem.message(), ")");
  } else if (!*stored->allowed) {
    restriction.reason = "MinIO had root_access=off";
  }
  return restriction;
}

std::unique_ptr<SkippedDataWatch> MinioConversion::WatchSkippedData(Store& store) {
  if (record_.generation == 0) return nullptr;
  auto watch = std::make_unique<SkippedDataWatch>(
      store.client(), source_, [&store](const std::optional<NodeReport>& report) {
        store.SetReporter("conversion", [report](NodeStorage& storage) {
          if (report.has_value()) storage.reports.push_back(*report);
        });
      });
  const std::string caution = watch->Caution();
  if (!caution.empty()) notes_.push_back(caution);
  const std::string disks = absl::StrJoin(source_.paths, ", ");
  if (FindLaterRun(record_, source_.paths).has_value()) {
    notes_.push_back(
        absl::StrCat("MinIO has run on ", disks,
                     " since the conversion. Unless you have imported it, what it stored then is "
                     "NOT in this store; ",
                     ImportAdvice(source_.paths, !flags_.hosts.empty()),
                     ", which also brings back the objects that you have deleted here"));
    LogWarning("ballastd.conversion_note", {{"what", notes_.back()}});
  } else if (record_.Field(kConversionState) == kStateUnknown && !disks.empty()) {
    notes_.emplace_back("keep MinIO's files: the record of their conversion was lost");
  } else if (caution.empty() && !disks.empty()) {
    notes_.push_back(absl::StrCat("MinIO's files in ", disks,
                                  " are no longer read; Ballast needs only ",
                                  backup::kNestedStoreName, " there"));
  }
  return watch;
}

bool MinioConversion::awaits_first_key() const {
  return record_.Field(kConversionState) == kStateCopied &&
         (flags_.hosts.empty() || flags_.is_first_host);
}

absl::Status MinioConversion::OnFirstKey(client::Client& client) {
  return awaits_first_key() ? SetState(client, kStateDone) : absl::OkStatus();
}

absl::Status MinioConversion::TakeOverFromMinio() {
  if (flags_.prepares()) return absl::OkStatus();
  if (flags_.mode == "abandon") {
    return InvalidArgument(
        "--minio-data abandon gives up what a conversion has skipped, and none has ended here");
  }
  if (flags_.mode == "consume" && flags_.random_etags) {
    return InvalidArgument(
        "--minio-data consume needs MinIO's ETags to verify the copies, and with --no-compat they "
        "are random");
  }
  RETURN_IF_ERROR(CheckNoMinioRuns(source_.paths));
  const absl::StatusOr<int> port = show_("reading its metadata");
  if (!port.ok()) {
    return absl::Status(port.status().code(),
                        absl::StrCat(port.status().message(),
                                     "; nothing was converted. If MinIO still runs, stop it"));
  }
  LogProgress("ballastd.conversion_begins",
              {{"disks", absl::StrJoin(source_.paths, ",")}, {"port", *port}});
  return absl::OkStatus();
}

absl::Status MinioConversion::Survey() {
  RETURN_IF_ERROR(TakeOverFromMinio());
  last_write_ = machines_.LastWrite();
  const auto progress = [this](const s3::importer::DiskProgress& seen) {
    OnProgress("ballastd.surveying",
               absl::StrCat(seen.versions, " versions found, now in ", seen.bucket));
  };
  auto survey = s3::importer::SurveyDisks(source_, cancel_, progress);
  RETURN_IF_ERROR(Explain(survey.status()));
  RETURN_IF_ERROR(s3::importer::CheckNothingEnds(source_, flags_.variables));
  LogEach("ballastd.conversion_note", survey->notes);
  LogEach("ballastd.not_convertible", survey->unconvertible);
  if (survey->unconvertible_count > 0 && !flags_.skip_unconvertible) {
    return RefuseLoss(survey->unconvertible_count, survey->unconvertible);
  }
  survey_ = *std::move(survey);
  return absl::OkStatus();
}

absl::Status MinioConversion::Begin(Store& store) {
  if (record_.generation == 0) {
    RETURN_IF_ERROR(CheckSpace(
        store,
        {.key_id = "", .consume = flags_.mode == "consume", .ignore_etags = flags_.random_etags}));
    RETURN_IF_ERROR(BeginRootKeyRecord(store.client()));
    record_.fields[kDeploymentField] = survey_->deployment_id;
    if (flags_.prepares()) record_.fields[kPreparedField] = "true";
  } else if (record_.Field(kDeploymentField) != survey_->deployment_id) {
    return absl::FailedPreconditionError(
        "the interrupted conversion was of another deployment of MinIO than the one on these "
        "disks");
  } else if (int64_t began = 0;
             !is_prepared() && absl::SimpleAtoi(record_.Field(kLastWriteField), &began)) {
    // After consuming, there is no way back: the store has the only copy of some objects.
    const absl::Status idle = CheckMinioWasIdle(began);
    if (record_.Field(kConsumedField).empty()) RETURN_IF_ERROR(idle);
    if (!idle.ok()) {
      notes_.emplace_back(
          "MinIO ran during the conversion; what it deleted then may exist in this store");
    }
  }
  // With 0, version 1.0 refuses to resume a preparation, which it would not bring up to date.
  record_.fields[kLastWriteField] = absl::StrCat(is_prepared() ? 0 : last_write_);
  return SetState(store.client(), kStateCopying);
}

absl::Status MinioConversion::CheckSpace(Store& store,
                                         const s3::importer::ConversionOptions& options) {
  const bool has_consumed = !record_.Field(kConsumedField).empty();
  const auto progress = [this](const s3::importer::DiskProgress& seen) {
    OnProgress("ballastd.surveying",
               absl::StrCat("computed the space for ", seen.versions, " versions"));
  };
  const auto forecast = [&] {
    return s3::importer::ForecastConversion(store.client(), source_, options, has_consumed, cancel_,
                                            progress);
  };
  return Explain(ArrangeSpace(store, flags_, *survey_, has_consumed, forecast, notes_));
}

// The converter adds and replaces, but cannot tell what MinIO has deleted since it was copied.
absl::Status MinioConversion::CheckMinioWasIdle(int64_t since) const {
  if (flags_.prepares() || machines_.LastWrite() <= since) return absl::OkStatus();
  std::string remedy = "start ballastd again";
  if (record_.generation != 0 && record_.Field(kConsumedField).empty() && !is_prepared()) {
    remedy = absl::StrCat("begin again: empty ", absl::StrJoin(directories_, ", "),
                          " and any metadata directories, which hold only the incomplete copy",
                          machines_.leads() ? "; do the same on all machines" : "");
  }
  return absl::FailedPreconditionError(
      "MinIO has written to its disks since the conversion began. Stop it, and " + remedy);
}

absl::StatusOr<s3::importer::ConversionResult> MinioConversion::Copy(Store& store,
                                                                     s3::EndpointOptions endpoint) {
  client::Client& client = store.client();
  ASSIGN_OR_RETURN(const auto own, StartConversionEndpoint(client, std::move(endpoint)));
  s3::importer::ConversionOptions options = {
      .router = &own->router(),
      .key_id = kConversionKeyId,
      .accept_unconvertible = flags_.skip_unconvertible,
      .consume = flags_.mode == "consume",
      .ignore_etags = flags_.random_etags,
      .await_safety = [this, &client] { return AwaitSafety(client); }};
  if (!is_new_store_) {
    RETURN_IF_ERROR(DiscardUploads(client));
    if (is_prepared() && !flags_.prepares()) RETURN_IF_ERROR(CatchUp(client, options));
    if (options.stage == Stage::kAll) RETURN_IF_ERROR(CheckSpace(store, options));
  }
  if (flags_.prepares()) {
    options.stage = Stage::kDifference;
    options.parallel = kKeysBesideMinio;
    ASSIGN_OR_RETURN(preparation_report_,
                     RunPreparation(*survey_, [&] { return RunStage(client, options); }));
    return s3::importer::ConversionResult();
  }
  if (options.consume) {
    record_.fields[kConsumedField] = "true";
    RETURN_IF_ERROR(WriteStartRecord(client, record_));
  }
  return RunStage(client, options);
}

bool MinioConversion::is_prepared() const { return !record_.Field(kPreparedField).empty(); }

absl::Status MinioConversion::CatchUp(client::Client& client,
                                      s3::importer::ConversionOptions& options) {
  options.stage = Stage::kDifference;
  ASSIGN_OR_RETURN(const s3::importer::ConversionResult result, RunStage(client, options));
  CrashIfTested("conversion_compared");
  RETURN_IF_ERROR(AwaitCluster(nullptr, [this] { return machines_.Poll(); }));
  RETURN_IF_ERROR(CheckMinioWasIdle(last_write_));
  RETURN_IF_ERROR(Judge(result));
  options.stage = result.failure_count == 0 && !options.consume ? Stage::kRest : Stage::kAll;
  if (!options.consume) {
    notes_.push_back(
        absl::StrCat("the store was prepared; versions copied at the switch: ", result.versions));
  }
  record_.fields[kLastWriteField] = absl::StrCat(last_write_);
  record_.fields.erase(kPreparedField);
  return WriteStartRecord(client, record_);
}

absl::StatusOr<s3::importer::ConversionResult> MinioConversion::RunStage(
    client::Client& client, const s3::importer::ConversionOptions& options) {
  const auto progress = [this](const s3::importer::DiskProgress& done) {
    OnProgress("ballastd.converting",
               absl::StrCat(done.versions, " of ", survey_->versions, " versions, ",
                            FormatBytes(done.bytes), " of ", FormatBytes(survey_->bytes)));
  };
  next_log_.reset();
  progress({});
  auto result = s3::importer::ConvertDisks(client, source_, *survey_, options, cancel_, progress);
  RETURN_IF_ERROR(Explain(result.status()));
  return result;
}

absl::Status MinioConversion::AwaitSafety(client::Client& client) const {
  CrashIfTested("conversion_consumes");
  return AwaitCluster(nullptr, [&]() -> absl::Status {
    RETURN_IF_ERROR(machines_.Poll());
    RETURN_IF_ERROR(CheckMinioWasIdle(last_write_));
    if (cancel_.cancelled()) return absl::AbortedError("interrupted");
    return s3::importer::CheckProtected(client::GetRedundancy(client));
  });
}

absl::Status MinioConversion::Judge(const s3::importer::ConversionResult& result) const {
  absl::Status verdict = JudgeConversion(*survey_, result, flags_.skip_unconvertible);
  return verdict.ok() || !cancel_.cancelled() ? verdict : Explain(absl::CancelledError("stopped"));
}

void MinioConversion::OnProgress(const char* event, const std::string& text) {
  machines_.Poll().IgnoreError();  // whoever needs a machine waits for it
  if (IsStopSignalPending() || IsStopRequested() || !CheckMinioWasIdle(last_write_).ok())
    cancel_.Cancel();
  show_(text).IgnoreError();
  const SteadyTime now = RealClock().SteadyNow();
  if (next_log_.has_value() && now < *next_log_) return;
  next_log_ = now + kProgressLogInterval;
  LogProgress(event, {{"progress", text}});
}

absl::Status MinioConversion::Explain(const absl::Status& status) const {
  if (!status.ok() && cancel_.cancelled()) RETURN_IF_ERROR(CheckMinioWasIdle(last_write_));
  return status;
}

absl::Status MinioConversion::SetState(client::Client& client, const char* state) {
  record_.fields[kConversionState] = state;
  if (record_.Field(kConversionState) != kStateCopying) record_.fields.erase(kPreparedField);
  return WriteStartRecord(client, record_);
}

void MinioConversion::NoteUnusedData(const std::string& why) {
  if (source_.paths.empty()) return;
  notes_.push_back(absl::StrCat("the data of MinIO in ", absl::StrJoin(source_.paths, ", "), " ",
                                why, "; 'ballast import ",
                                flags_.hosts.empty() ? "--from-disks" : "URL", "' copies it"));
}

absl::Status ConversionFlags::Validate() const {
  for (const char* known : {"check", "prepare", "convert", "consume", "ignore", "abandon"}) {
    if (mode == known) return absl::OkStatus();
  }
  return InvalidArgument(
      "--minio-data must be check, prepare, convert, consume, ignore or abandon");
}

s3::importer::MinioDisks ConversionFlags::Source() const {
  s3::importer::MinioDisks source;
  source.root_user = root_user;
  source.root_password = root_password;
  source.kms_secret_key = kms_secret_key;
  source.variables = vault.variables;  // all that the node applies
  source.skips_locked = skip_unconvertible;
  source.root_access = true;  // RestrictRoot disables the keys, in a way that can be undone
  source.is_live = prepares() || mode == "check";
  return source;
}

}  // namespace ballast::standalone
