// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "gateway/admin/standby/entries.h"

// Which changes of identities and bucket settings a return would undo. Pure.

namespace ballast::admin::switchover {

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
