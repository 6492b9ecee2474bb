// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/minio/root_access.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "catalog/identity/access_keys.h"
#include "catalog/records/records.h"
#include "common/base/status_macros.h"
#include "programs/ballastd/membership/enrollment.h"
#include "programs/ballastd/minio/root_key.h"
#include "programs/ballastd/start/start_record.h"

namespace ballast::standalone {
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
    absl::StatusOr<std::string> id = RecordedRootKeyId(client_);
    return client::IsUnreadableRecord(id.status()) ? sources_.root_user : id;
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

}  // namespace ballast::standalone
