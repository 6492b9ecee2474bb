// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/minio/root_key.h"

#include <sys/stat.h>

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "catalog/records/records.h"
#include "catalog/records/sealing_keys.h"
#include "client/object/versions.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/files/file_system.h"
#include "common/security/crypto.h"
#include "common/types/error.h"
#include "common/types/migrations.h"
#include "common/types/objects/key.h"
#include "importer/minio/disk_conversion.h"
#include "programs/ballastd/membership/enrollment.h"

namespace ballast::standalone {
namespace {

constexpr char kRootKeyRecord[] = "root_key";
constexpr char kRootId[] = "id";
constexpr char kRootFingerprint[] = "fingerprint";
// Followed by the name of a field with a fingerprint.
constexpr char kSealingKeyOf[] = "sealing key of ";
// These three exist only during a change.
constexpr char kRootChanging[] = "changing";
constexpr char kRootsToRemove[] = "remove";
constexpr char kRootToDisable[] = "disable";

constexpr int kRootKeyAttemptsMax = 32;

bool IsConflict(const absl::Status& status) {
  return ReasonOf(status) == v1::REASON_GENERATION_MISMATCH;
}

ProvisionedKey RootNotApplied(absl::string_view why) {
  return {.id = "",
          .generated_secret = "",
          .note = absl::StrCat("MINIO_ROOT_USER was NOT applied: ", why)};
}

// One attempt, which fails with GENERATION_MISMATCH if another node changes the record meanwhile.
class RootKeyAttempt {
 public:
  RootKeyAttempt(client::Client& client, const client::AccessKey& root, const std::string& node)
      : client_(client), keys_(client), root_(root), node_(node) {}

  absl::StatusOr<ProvisionedKey> Run(const std::vector<std::string>& disks) {
    ASSIGN_OR_RETURN(const client::SealingKeys::Keys sealing, client::SealingKeys(client_).Fetch());
    fingerprint_ = FingerprintWith(sealing.current);
    sealing_key_id_ = security::SealingKeyId(sealing.current);
    ASSIGN_OR_RETURN(record_, ReadStartRecord(client_, kRootKeyRecord));
    RETURN_IF_ERROR(UpdateFingerprints(sealing));
    const absl::StatusOr<client::AccessKey> existing = keys_.Get(root_.id);
    if (!absl::IsNotFound(existing.status())) RETURN_IF_ERROR(existing.status());
    if (existing.ok() && !existing->user.empty()) {
      return RootNotApplied(absl::StrCat("that is a key of the user '", existing->user, "'"));
    }
    if (record_.generation == 0) return existing.ok() ? Recognize() : Infer(disks);

    const std::string before = record_.Field(node_field_);
    const bool is_current = record_.Field(kRootFingerprint) == fingerprint_;
    const bool has_changed = !before.empty() && before != fingerprint_;
    if (record_.Field(kRootId).empty() || (has_changed && !is_current)) return Change();
    if (before != fingerprint_) {
      SetFingerprint(node_field_);
      RETURN_IF_ERROR(WriteStartRecord(client_, record_));
    }
    if (!is_current) {
      return RootNotApplied(
          "another machine has set a different root user or password; give all machines the same");
    }
    return record_.Field(kRootChanging).empty() ? Keep() : Finish();
  }

 private:
  // Keyed, so that a backup does not help to guess the password.
  std::string FingerprintWith(const std::string& sealing_key) const {
    return absl::BytesToHexString(security::HmacSha256(
        sealing_key, absl::StrCat("root key\n", root_.id, "\n", root_.secret)));
  }

  void SetFingerprint(const std::string& field) {
    record_.fields[field] = fingerprint_;
    record_.fields[kSealingKeyOf + field] = sealing_key_id_;
  }

  // A rotation of the sealing key must not look like a change of the variables.
  absl::Status UpdateFingerprints(const client::SealingKeys::Keys& keys) {
    const StartRecord before = record_;
    std::set<std::string> fingerprints = {fingerprint_};
    std::set<std::string> key_ids = {"", sealing_key_id_};  // earlier releases stored none
    for (const std::string& key : keys.others) {
      fingerprints.insert(FingerprintWith(key));
      key_ids.insert(security::SealingKeyId(key));
    }
    for (const auto& [field, value] : before.fields) {
      if (fingerprints.contains(value)) SetFingerprint(field);
    }
    // After a restore without the key of a fingerprint, only a new user name is a recognizable change.
    const auto lacks_key = [&](const std::string& field) {
      return !key_ids.contains(before.Field(kSealingKeyOf + field));
    };
    const std::string own = before.Field(node_field_);
    const bool was_root = own.empty() || own == before.Field(kRootFingerprint);
    if (!was_root || before.Field(kRootId) == root_.id) {
      if (lacks_key(node_field_)) SetFingerprint(node_field_);
      if (was_root && lacks_key(kRootFingerprint)) SetFingerprint(kRootFingerprint);
    }
    const bool changed = record_.fields != before.fields;
    // A store that is full must still start.
    absl::Status written = changed ? WriteStartRecord(client_, record_) : absl::OkStatus();
    return IsConflict(written) ? written : absl::OkStatus();
  }

  void NameRoot() {
    record_.fields[kRootId] = root_.id;
    SetFingerprint(kRootFingerprint);
    SetFingerprint(node_field_);
  }

  // An earlier release has created the key.
  absl::StatusOr<ProvisionedKey> Recognize() {
    NameRoot();
    // A store that is full must still start.
    if (absl::Status written = WriteStartRecord(client_, record_); IsConflict(written))
      return written;
    return Keep();
  }

  absl::StatusOr<ProvisionedKey> Infer(const std::vector<std::string>& disks) {
    ASSIGN_OR_RETURN(const std::vector<client::AccessKey> stored, keys_.List());
    const std::optional<std::string> previous = InferPreviousRootKey(stored, root_, disks);
    if (!previous.has_value()) return Keep();
    if (!stored.empty()) LogMigrationRunning(MigrationId::kRootKeyRecord);
    if (!previous->empty()) record_.fields[kRootToDisable] = *previous;
    return Change();
  }

  absl::StatusOr<ProvisionedKey> Keep() {
    ASSIGN_OR_RETURN(ProvisionedKey key, ProvisionKey(client_, root_, /*first=*/false, node_));
    if (!key.id.empty()) return key;
    return RootNotApplied(
        absl::StrCat("the key '", root_.id,
                     "' was removed or never created; to add it, run 'ballast key create --id ",
                     root_.id, " --secret SECRET'"));
  }

  std::set<std::string> IdsToRemove() const {
    return absl::StrSplit(record_.Field(kRootsToRemove), ' ', absl::SkipEmpty());
  }

  // The record goes first, so that no root key ever exists that it does not name.
  absl::StatusOr<ProvisionedKey> Change() {
    std::set<std::string> previous = IdsToRemove();
    previous.insert(record_.Field(kRootId));
    previous.erase("");
    previous.erase(root_.id);
    record_.fields[kRootsToRemove] = absl::StrJoin(previous, " ");
    if (record_.Field(kRootToDisable) == root_.id) record_.fields.erase(kRootToDisable);
    record_.fields[kRootChanging] = "true";
    NameRoot();
    RETURN_IF_ERROR(WriteStartRecord(client_, record_));
    CrashIfTested("root_recorded");
    return Finish();
  }

  absl::StatusOr<ProvisionedKey> Finish() {
    std::vector<std::string> notes;
    RETURN_IF_ERROR(StoreKey(notes));
    CrashIfTested("root_created");
    RETURN_IF_ERROR(RecordSuppliedKey(client_, root_, node_));
    RETURN_IF_ERROR(RetireKeys(notes));
    for (const char* field : {kRootChanging, kRootsToRemove, kRootToDisable})
      record_.fields.erase(field);
    const absl::Status written = WriteStartRecord(client_, record_);
    if (IsConflict(written)) RETURN_IF_ERROR(RemoveIfSuperseded());
    RETURN_IF_ERROR(written);
    return ProvisionedKey{
        .id = root_.id, .generated_secret = "", .note = absl::StrJoin(notes, "; ")};
  }

  absl::Status StoreKey(std::vector<std::string>& notes) {
    absl::Status created = keys_.Adopt(root_).status();
    if (!absl::IsAlreadyExists(created)) return created;
    bool replaced = false;
    const auto update = [&](client::AccessKey& key) {
      replaced = std::exchange(key.secret, root_.secret) != root_.secret;
      key.disabled = root_.disabled;
      return absl::OkStatus();
    };
    RETURN_IF_ERROR(keys_.Change(root_.id, update).status());
    if (replaced) notes.emplace_back("the secret was changed; the previous one no longer works");
    return absl::OkStatus();
  }

  absl::Status RetireKeys(std::vector<std::string>& notes) {
    for (const std::string& id : IdsToRemove()) {
      const absl::StatusOr<client::AccessKey> key = keys_.Get(id);
      // After its removal, the id may have been given to a user.
      if (key.ok() && !key->user.empty()) continue;
      absl::Status removed = key.ok() ? keys_.Remove(id) : key.status();
      if (absl::IsNotFound(removed)) continue;
      RETURN_IF_ERROR(removed);
      notes.push_back(absl::StrCat("the previous root key '", id, "' was removed"));
    }
    const std::string id = record_.Field(kRootToDisable);
    if (id.empty()) return absl::OkStatus();
    const auto disable = [](client::AccessKey& key) {
      key.disabled = true;
      return absl::OkStatus();
    };
    absl::Status disabled = keys_.Change(id, disable).status();
    if (!disabled.ok()) return absl::IsNotFound(disabled) ? absl::OkStatus() : disabled;
    notes.push_back(absl::StrCat(
        "the key '", id, "' was taken for the previous root key and disabled; 'ballast key enable ",
        id, "' undoes that"));
    return absl::OkStatus();
  }

  // A node with other variables may have removed this key before it was created.
  absl::Status RemoveIfSuperseded() {
    ASSIGN_OR_RETURN(const StartRecord now, ReadStartRecord(client_, kRootKeyRecord));
    if (now.Field(kRootId) == root_.id) return absl::OkStatus();
    const absl::Status removed = keys_.Remove(root_.id);
    return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
  }

  client::Client& client_;
  client::AccessKeys keys_;
  const client::AccessKey& root_;
  const std::string node_;
  const std::string node_field_ = "node " + node_;
  std::string fingerprint_;
  std::string sealing_key_id_;
  StartRecord record_;
};

}  // namespace

absl::StatusOr<ProvisionedKey> ProvisionRootKey(client::Client& client,
                                                const client::AccessKey& root,
                                                const std::string& node,
                                                const std::vector<std::string>& disks) {
  for (int attempt = 1;; ++attempt) {
    absl::StatusOr<ProvisionedKey> key = RootKeyAttempt(client, root, node).Run(disks);
    if (client::IsUnreadableRecord(key.status()))
      return RootNotApplied(std::string(key.status().message()));
    if (!IsConflict(key.status()) || attempt == kRootKeyAttemptsMax) return key;
  }
}

absl::Status BeginRootKeyRecord(client::Client& client) {
  StartRecord record = {.name = kRootKeyRecord, .fields = {}};
  const absl::Status written = WriteStartRecord(client, record);
  return IsConflict(written) ? absl::OkStatus() : written;
}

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

namespace {

constexpr char kRootAccessRecord[] = "root_access";
constexpr char kAccessState[] = "state";
constexpr char kAccessReason[] = "reason";
constexpr char kAccessKeyIds[] = "keys";
constexpr char kAccessOn[] = "on";
constexpr char kAccessDisabling[] = "disabling";
constexpr char kAccessOff[] = "off";

// One attempt, which fails with GENERATION_MISMATCH if another node changes the record meanwhile.
class RootAccessAttempt {
 public:
  RootAccessAttempt(client::Client& client, const RootAccessSources& sources)
      : client_(client), keys_(client), sources_(sources) {}

  absl::StatusOr<std::string> Run() {
    RETURN_IF_ERROR(ReadRecord());
    RETURN_IF_ERROR(sources_.variable.value_or(false) ? Enable() : Decide());
    if (Is(kAccessDisabling)) {
      CrashIfTested("root_disabling");
      RETURN_IF_ERROR(SetDisabled(RecordedKeys(), true));
      RETURN_IF_ERROR(Record(kAccessOff));
    }
    if (!Is(kAccessOff)) return "";
    return absl::StrCat("the root key and its service accounts are disabled, because ",
                        record_.Field(kAccessReason),
                        ". The 'ballast' command still works on this machine; a start with "
                        "MINIO_API_ROOT_ACCESS=on enables them");
  }

 private:
  bool Is(const char* state) const { return record_.Field(kAccessState) == state; }

  // A damaged record is replaced. The root key shows what it said, and doubt keeps that key disabled.
  absl::Status ReadRecord() {
    absl::StatusOr<StartRecord> stored = ReadStartRecord(client_, kRootAccessRecord);
    if (!client::IsUnreadableRecord(stored.status())) {
      ASSIGN_OR_RETURN(record_, std::move(stored));
      return absl::OkStatus();
    }
    record_ = {.name = kRootAccessRecord, .fields = {}};
    const absl::StatusOr<client::AccessKey> root = keys_.Get(sources_.root_user);
    if (!sources_.root_user.empty() && (!root.ok() || root->disabled)) {
      record_.fields = {{kAccessState, kAccessOff},
                        {kAccessReason, "the record that allows or forbids them was damaged"}};
    }
    return ReplaceStartRecord(client_, record_);
  }

  absl::StatusOr<std::string> RootKeyId() {
    const absl::StatusOr<StartRecord> record = ReadStartRecord(client_, kRootKeyRecord);
    if (client::IsUnreadableRecord(record.status())) return sources_.root_user;
    RETURN_IF_ERROR(record.status());
    return record->Field(kRootId);
  }

  absl::Status Record(const char* state) {
    record_.fields[kAccessState] = state;
    return WriteStartRecord(client_, record_);
  }

  std::set<std::string> RecordedKeys() const {
    return absl::StrSplit(record_.Field(kAccessKeyIds), ' ', absl::SkipEmpty());
  }

  absl::Status Enable() {
    std::set<std::string> ids = RecordedKeys();
    if (Is(kAccessOff)) {  // the root key may have been created disabled
      ASSIGN_OR_RETURN(const std::string root, RootKeyId());
      ids.insert({sources_.root_user, root.empty() ? sources_.root_user : root});
    }
    RETURN_IF_ERROR(SetDisabled(ids, false));
    record_.fields.erase(kAccessKeyIds);
    if (!ids.empty() || Is(kAccessDisabling)) return Record(kAccessOn);
    if (!Is(kAccessOn)) Record(kAccessOn).IgnoreError();  // a store that is full must still start
    return absl::OkStatus();
  }

  absl::Status Decide() {
    if (Is(kAccessDisabling)) return absl::OkStatus();
    const bool variable_is_off = sources_.variable.has_value();
    if (Is(kAccessOff)) {
      if (variable_is_off) return SetDisabled({sources_.root_user}, true);
      // `ballast key enable` of the root key is a decision too.
      const absl::StatusOr<client::AccessKey> root = keys_.Get(sources_.root_user);
      if (root.ok() && root->user.empty() && !root->disabled) Record(kAccessOn).IgnoreError();
      return absl::OkStatus();
    }
    if (variable_is_off)
      return BeginDisabling({absl::StrCat(sources_.variable_name, " was set to off")});
    if (Is(kAccessOn)) return absl::OkStatus();
    const std::optional<RootRestriction> stored = sources_.read_stored();
    if (!stored.has_value()) return absl::OkStatus();
    return stored->reason.empty() ? Enable() : BeginDisabling(*stored);
  }

  // The record goes first, so that keys which were disabled for another reason are never enabled.
  absl::Status BeginDisabling(const RootRestriction& restriction) {
    ASSIGN_OR_RETURN(const std::vector<client::AccessKey> own, keys_.ListOf(""));
    ASSIGN_OR_RETURN(const std::string root, RootKeyId());
    std::set<std::string> ids = RecordedKeys();
    for (const client::AccessKey& key : own) {
      const bool is_service_account =
          key.id != sources_.own_key &&
          (!restriction.keys.has_value() || absl::c_linear_search(*restriction.keys, key.id));
      if (!key.disabled && (key.id == sources_.root_user || key.id == root || is_service_account))
        ids.insert(key.id);
    }
    record_.fields[kAccessKeyIds] = absl::StrJoin(ids, " ");
    record_.fields[kAccessReason] = restriction.reason;
    return Record(kAccessDisabling);
  }

  absl::Status SetDisabled(const std::set<std::string>& ids, bool disabled) {
    const auto change = [disabled](client::AccessKey& key) {
      if (key.user.empty()) key.disabled = disabled;
      return absl::OkStatus();
    };
    for (const std::string& id : ids) {
      const absl::Status changed = keys_.Change(id, change).status();
      // A key whose record is unreadable authenticates nobody.
      if (!absl::IsNotFound(changed) && !client::IsUnreadableRecord(changed))
        RETURN_IF_ERROR(changed);
    }
    return absl::OkStatus();
  }

  client::Client& client_;
  client::AccessKeys keys_;
  const RootAccessSources& sources_;
  StartRecord record_;
};

}  // namespace

absl::StatusOr<std::string> ApplyRootAccess(client::Client& client,
                                            const RootAccessSources& sources) {
  absl::StatusOr<std::string> note;
  RETURN_IF_ERROR(client::RepeatOnConflict([&] {
    note = RootAccessAttempt(client, sources).Run();
    return note.status();
  }));
  return note;
}

namespace {

// From formatting the disks to creating the first key.
constexpr absl::Duration kFirstStartMax = absl::Seconds(30);
constexpr size_t kGeneratedIdLength = 20;

bool IsUnrestricted(const client::AccessKey& key) {
  return key.user.empty() && !key.read_only && key.buckets.empty() && key.policy.empty() &&
         key.expires_unix_ms == 0;
}

bool LooksGenerated(const std::string& id) {
  return id.size() == kGeneratedIdLength && absl::c_all_of(id, [](char c) {
           return absl::ascii_isupper(c) || (c >= '2' && c <= '7');
         });
}

// The key that the store's first start created; null if it was removed, or if that is not known.
const client::AccessKey* FindFirstKey(const std::vector<client::AccessKey>& keys,
                                      const std::vector<std::string>& disks) {
  const auto oldest = absl::c_min_element(keys, [](const auto& one, const auto& other) {
    return one.created_unix_ms < other.created_unix_ms;
  });
  if (oldest == keys.end() || !IsUnrestricted(*oldest)) return nullptr;
  const absl::Time created = absl::FromUnixMillis(static_cast<int64_t>(oldest->created_unix_ms));
  const auto was_formatted_then = [created](const std::string& disk) {
    struct stat info = {};
    return stat(JoinPath(disk, "chunkserver/identity").c_str(), &info) == 0 &&
           absl::AbsDuration(created - absl::TimeFromTimespec(info.st_mtim)) <= kFirstStartMax;
  };
  return absl::c_any_of(disks, was_formatted_then) ? &*oldest : nullptr;
}

}  // namespace

std::optional<std::string> InferPreviousRootKey(const std::vector<client::AccessKey>& stored,
                                                const client::AccessKey& root,
                                                const std::vector<std::string>& disks) {
  if (stored.empty()) return "";
  if (const client::AccessKey* const first = FindFirstKey(stored, disks)) {
    return !LooksGenerated(first->id) || first->secret == root.secret ? first->id : "";
  }
  const auto renamed = absl::c_find_if(stored, [&](const client::AccessKey& key) {
    return IsUnrestricted(key) && key.secret == root.secret;
  });
  if (renamed == stored.end()) return std::nullopt;
  return renamed->id;
}

absl::Status SkippedDataMigration::Run(client::Client& client,
                                       const s3::importer::MinioDisks& disks,
                                       client::Cancellation& stop) {
  if (!survey_.has_value()) survey_ = s3::importer::SurveyAsVersion1(disks, stop);
  RETURN_IF_ERROR(survey_->status());
  RETURN_IF_ERROR(RecordSkippedData(client, SkipOrigin::kSurvey, (*survey_)->skipped));
  LogMigrationFinished(MigrationId::kSkippedDataRecord);
  return absl::OkStatus();
}

}  // namespace ballast::standalone
