// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "admin/standby/entries.h"
#include "admin/standby/progress.h"
#include "admin/switchover/link.h"
#include "admin/switchover/state.h"

namespace ballast::admin::switchover {

// Identities and bucket settings that a lost source never sent. Nothing here changes a store.

// Also after the destination's rule was removed.
absl::StatusOr<standby::Transfer> ReadLastTransfer(Call& call, const std::string& destination);

// At the copy: the dry run of STEP_REVERSE (docs/design/replication.md#switching-stores).
absl::Status ReportSettings(Call& call, Report report);

// At the source: warns of each change that a return undoes. FAILED_PRECONDITION if one needs consent, unless this store has been demoted since its last transfer.
absl::Status CheckUnsentSettings(Call& call, Peer& peer, const std::string& destination,
                                 const api::SwitchRule& rule, Report report);

// Turns the newest entries of each key that `peer` has not acknowledged into retained deletions, and reports
// the versions among them. It also calls `report` after every page of keys. Unless it is a dry run, the store
// is fenced and receives nothing from the peer yet.
absl::Status SetAsideUnsentWrites(Call& call, const std::string& peer, const api::SwitchRule& rule,
                                  bool dry_run, Report report);

// Which changes of identities and bucket settings a return would undo. Pure.

// A digest of each setting that does not have its default, by the setting's name.
using SettingDigests = std::map<std::string, std::string>;

struct SourceSetting {
  SettingDigests values;
  bool may_be_unsent = true;  // false: it has been sent, or the copy cannot change it
};

struct CopySetting {
  SettingDigests values;
  bool received = false;  // the source had it once
  bool grants = false;    // it may give somebody access
  // As the source last sent them. Absent: unknown.
  std::optional<SettingDigests> sent = std::nullopt;
};

using SourceSettings = std::map<standby::EntryName, SourceSetting>;
using CopySettings = std::map<standby::EntryName, CopySetting>;

struct UndoneSetting {
  std::string text;
  bool needs_consent = false;  // to undo it may widen access or lose data
};

std::vector<UndoneSetting> PlanUndoneSettings(const SourceSettings& source,
                                              const CopySettings& copy);

}  // namespace ballast::admin::switchover
