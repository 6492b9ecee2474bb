// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/policy/account_ids.h"

#include <nlohmann/json.hpp>
#include <optional>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "gateway/s3/policy/policy.h"
#include "gateway/s3/policy/principal_names.h"

namespace ballast::s3::iam {
namespace {

// A member that is one value or a list.
std::vector<nlohmann::json*> ElementsOf(nlohmann::json& parent, const char* name) {
  if (!parent.contains(name)) return {};
  if (!parent[name].is_array()) return {&parent[name]};
  std::vector<nlohmann::json*> elements;
  for (nlohmann::json& element : parent[name]) elements.push_back(&element);
  return elements;
}

std::vector<nlohmann::json*> FavoredPrincipals(nlohmann::json& policy) {
  std::vector<nlohmann::json*> names;
  for (nlohmann::json* statement : ElementsOf(policy, "Statement")) {
    const bool allows = statement->contains("Effect") && (*statement)["Effect"] == "Allow";
    for (nlohmann::json* list : ElementsOf(*statement, allows ? "Principal" : "NotPrincipal")) {
      for (const char* type : {"AWS", "CanonicalUser"}) {
        const std::vector<nlohmann::json*> some = ElementsOf(*list, type);
        names.insert(names.end(), some.begin(), some.end());
      }
    }
  }
  return names;
}

}  // namespace

std::string AccountId(absl::string_view name, uint32_t incarnation) {
  return incarnation == 0 ? std::string(name) : absl::StrCat(name, " ", incarnation);
}

std::string NobodysId(absl::string_view name) { return AccountId(name, UINT32_MAX); }

absl::string_view NameOfAccount(absl::string_view id) { return id.substr(0, id.find(' ')); }

uint32_t IncarnationOfAccount(absl::string_view id) {
  uint32_t incarnation = 0;
  return absl::SimpleAtoi(id.substr(NameOfAccount(id).size()), &incarnation) ? incarnation : 0;
}

std::string RevokePrincipals(const std::string& policy,
                             absl::FunctionRef<bool(const std::string& name)> is_removed) {
  auto json = nlohmann::json::parse(policy, nullptr, /*allow_exceptions=*/false);
  std::vector<nlohmann::json*> revoked;
  for (nlohmann::json* principal : FavoredPrincipals(json)) {
    if (!principal->is_string()) continue;
    const std::optional<std::string> name = AccountOfPrincipal(principal->get<std::string>());
    if (!name.has_value() || !is_removed(*name)) continue;
    *principal = absl::StrCat(kRemovedUserPrefix, *name);
    revoked.push_back(principal);
  }
  if (revoked.empty()) return policy;
  // A policy above the limit would deny everything.
  if (json.dump().size() > kPolicyBytesMax) {
    for (nlohmann::json* principal : revoked) *principal = "-";
  }
  return json.dump();
}

}  // namespace ballast::s3::iam
