// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/switchover/settings_diff.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/printable.h"

namespace ballast::admin::switchover {
namespace {

// Any other setting, also a future one, needs consent.
constexpr absl::string_view kHarmlessSettings[] = {
    "name",  "description", "display_name", "email", "limits", "tags",
    "quota", "compression", "rate limits",  "dn",    "ldap",   "only_allows"};
// A promotion replaces these, but never removes them.
constexpr absl::string_view kLastingSettings[] = {"object lock", "undo window", "compression"};

std::string DigestIn(const SettingDigests& values, const std::string& name) {
  const auto found = values.find(name);
  return found == values.end() ? "" : found->second;
}

std::vector<std::string> UndoneValues(const SettingDigests& source, const CopySetting& copy) {
  SettingDigests all = source;
  all.insert(copy.values.begin(), copy.values.end());
  std::vector<std::string> names;
  for (const auto& [name, digest] : all) {
    const std::string own = DigestIn(source, name);
    if (own == DigestIn(copy.values, name)) continue;
    if (copy.sent.has_value() && own == DigestIn(*copy.sent, name)) continue;
    if (!copy.values.contains(name) && absl::c_linear_search(kLastingSettings, name)) continue;
    names.push_back(name);
  }
  return names;
}

}  // namespace

std::vector<UndoneSetting> PlanUndoneSettings(const SourceSettings& source,
                                              const CopySettings& copy) {
  using standby::Kind;
  std::vector<UndoneSetting> undone;
  const auto add = [&undone](const standby::EntryName& name, absl::string_view what,
                             bool needs_consent) {
    undone.push_back({absl::StrCat(standby::KindText(name.kind), " '", PrintableText(name.name),
                                   "' ", what, needs_consent ? " (needs consent)" : ""),
                      needs_consent});
  };
  for (const auto& [name, other] : copy) {
    if (source.contains(name) || !other.received || other.values.contains("disabled")) continue;
    if (name.kind == Kind::kBucket && !other.sent.has_value()) continue;  // its deletion was sent
    add(name, "was removed here, and comes back from the copy", other.grants);
  }
  for (const auto& [name, own] : source) {
    if (!own.may_be_unsent) continue;
    const auto other = copy.find(name);
    if (other == copy.end()) {
      if (name.kind != Kind::kBucket && name.kind != Kind::kPolicy &&
          !own.values.contains("disabled")) {
        add(name, "is not at the copy, and will be disabled",
            name.kind == Kind::kMapping && !own.values.contains("only_allows"));
      }
      continue;
    }
    const std::vector<std::string> values = UndoneValues(own.values, other->second);
    if (values.empty()) continue;
    const bool is_revoked =
        (name.kind == Kind::kUser || name.kind == Kind::kKey) && !other->second.grants;
    const bool is_harmless = absl::c_all_of(values, [](const std::string& value) {
      return absl::c_linear_search(kHarmlessSettings, value);
    });
    add(name,
        absl::StrCat("was changed here, and gets the copy's value of: ",
                     PrintableText(absl::StrJoin(values, ", "))),
        !is_revoked && !is_harmless);
  }
  return undone;
}

}  // namespace ballast::admin::switchover
