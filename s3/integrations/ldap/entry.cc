// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/ldap/entry.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"

namespace ballast::s3::ldap {
namespace {

constexpr uint32_t kAccountDisabledBit = 2;
// Active Directory counts 100 ns from the year 1601.
constexpr int64_t kWindowsTicksPerSecond = 10'000'000;
constexpr int64_t kWindowsEpochSeconds = 11'644'473'600;

// (ATTRIBUTE=PREFIX%sSUFFIX)
struct NameTerm {
  std::string attribute;
  absl::string_view prefix, suffix;
};

std::vector<NameTerm> NameTermsOf(absl::string_view filter) {
  std::vector<NameTerm> terms;
  for (const absl::string_view term : absl::StrSplit(filter, absl::ByAnyChar("()"))) {
    const size_t equals = term.find('=');
    const size_t name = term.find("%s");
    if (name == absl::string_view::npos || equals > name) continue;
    std::string attribute = absl::AsciiStrToLower(term.substr(0, term.find_first_of(":~<>=")));
    if (attribute.empty()) continue;
    terms.push_back({attribute, term.substr(equals + 1, name - equals - 1), term.substr(name + 2)});
  }
  return terms;
}

std::string EscapeFilterValue(absl::string_view value) {
  return absl::StrReplaceAll(value, {{"\\", "\\5c"},
                                     {"*", "\\2a"},
                                     {"(", "\\28"},
                                     {")", "\\29"},
                                     {absl::string_view("\0", 1), "\\00"}});
}

std::vector<std::string> ValuesOf(const Entry& entry, const std::string& name) {
  std::vector<std::string> values;
  for (auto [next, end] = entry.values.equal_range(name); next != end; ++next)
    values.push_back(next->second);
  return values;
}

std::string AttributeOf(const Entry& entry, const std::string& name) {
  const std::vector<std::string> values = ValuesOf(entry, name);
  return values.empty() ? "" : values.front();
}

// Active Directory Lightweight Directory Services has these in place of userAccountControl.
constexpr char kLdsDisabled[] = "msds-useraccountdisabled";
constexpr char kLdsComputedState[] = "msds-user-account-control-computed";

constexpr char kAnyEntry[] = "(objectClass=*)";

// Keeps the ANDs and ORs, and takes each negation for true. A term includes its parentheses.
std::string RewriteTerms(absl::string_view filter, std::string (*rewrite)(absl::string_view)) {
  std::string result;
  while (!filter.empty()) {
    size_t size = 1;
    const absl::string_view inner = absl::StripLeadingAsciiWhitespace(filter.substr(1));
    if (filter[0] != '(' || inner.find_first_of("&|") == 0) {
      result += filter[0];
    } else {
      for (int depth = 1; depth > 0 && size < filter.size(); ++size) {
        if (filter[size] == '(') ++depth;
        if (filter[size] == ')') --depth;
      }
      result += absl::StartsWith(inner, "!") ? kAnyEntry : rewrite(filter.substr(0, size));
    }
    filter.remove_prefix(size);
  }
  return result;
}

}  // namespace

std::string FilterForAnyMember(absl::string_view filter) {
  return RewriteTerms(filter, [](absl::string_view term) -> std::string {
    if (!absl::StrContains(term, "%s") && !absl::StrContains(term, "%d")) return std::string(term);
    if (absl::StartsWith(term, "(:") || absl::StrContains(absl::AsciiStrToLower(term), ":dn:"))
      return kAnyEntry;
    return absl::StrCat(term.substr(0, term.find_first_of(":~<>=")), "=*)");
  });
}

std::string FilterIfDefined(absl::string_view filter) {
  // The negation of an undefined term is undefined too (RFC 4511, 4.5.1.7). That of an extensible
  // match could make Active Directory walk all groups.
  return RewriteTerms(filter, [](absl::string_view term) -> std::string {
    return absl::StrContains(term, ":=") ? kAnyEntry : absl::StrCat("(|", term, "(!", term, "))");
  });
}

std::string FillFilter(absl::string_view filter, absl::string_view name, absl::string_view dn) {
  return absl::StrReplaceAll(filter,
                             {{"%s", EscapeFilterValue(name)}, {"%d", EscapeFilterValue(dn)}});
}

std::string FilterForAnyName(absl::string_view filter) {
  // Not every matching rule takes a wildcard, so a comparison with %s alone becomes a test for presence.
  std::vector<std::string> parts = absl::StrSplit(filter, '(');
  for (std::string& part : parts) {
    const std::vector<NameTerm> terms = NameTermsOf(part);
    if (!terms.empty() && terms[0].prefix.empty() && terms[0].suffix.empty())
      part.replace(0, part.find(')'), terms[0].attribute + "=*");
  }
  return absl::StrReplaceAll(absl::StrJoin(parts, "("),
                             {{"*%s*", "*"}, {"*%s", "*"}, {"%s*", "*"}, {"%s", "*"}});
}

std::vector<std::string> UserAttributes(absl::string_view filter) {
  std::vector<std::string> names = {
      "objectguid",         "entryuuid",      "nsuniqueid",     "createtimestamp",
      "useraccountcontrol", "accountexpires", "nsaccountlock",  "pwdaccountlockedtime",
      "objectclass",        kLdsDisabled,     kLdsComputedState};
  for (const NameTerm& term : NameTermsOf(filter)) {
    if (!absl::c_linear_search(names, term.attribute)) names.push_back(term.attribute);
  }
  return names;
}

std::vector<std::string> LoginNamesOf(const Entry& entry, absl::string_view filter) {
  std::vector<std::string> names;
  for (const NameTerm& term : NameTermsOf(filter)) {
    for (std::string& name : ValuesOf(entry, term.attribute)) {
      if (absl::StartsWithIgnoreCase(name, term.prefix)) name.erase(0, term.prefix.size());
      if (absl::EndsWithIgnoreCase(name, term.suffix))
        name.resize(name.size() - term.suffix.size());
      if (!name.empty() && !absl::c_linear_search(names, name)) names.push_back(name);
    }
  }
  return names;
}

bool IsDisabled(const Entry& entry, absl::Time now) {
  int64_t number = 0;
  if (absl::SimpleAtoi(AttributeOf(entry, "useraccountcontrol"), &number) &&
      (number & kAccountDisabledBit) != 0)
    return true;
  if (absl::SimpleAtoi(AttributeOf(entry, "accountexpires"), &number) && number > 0 &&
      number / kWindowsTicksPerSecond - kWindowsEpochSeconds < absl::ToUnixSeconds(now))
    return true;
  return absl::EqualsIgnoreCase(AttributeOf(entry, "nsaccountlock"), "true") ||
         absl::EqualsIgnoreCase(AttributeOf(entry, kLdsDisabled), "true") ||
         absl::StartsWith(AttributeOf(entry, "pwdaccountlockedtime"), "00000101");
}

bool HidesAccountState(const Entry& entry) {
  // Contacts and groups can match a filter too, and have no such attribute.
  const std::vector<std::string> classes = ValuesOf(entry, "objectclass");
  const bool is_user = classes.empty() || absl::c_any_of(classes, [](const std::string& name) {
                         return absl::EqualsIgnoreCase(name, "user") ||
                                absl::EqualsIgnoreCase(name, "inetOrgPerson");
                       });
  return is_user && entry.values.contains("objectguid") &&
         !entry.values.contains("useraccountcontrol") && !entry.values.contains(kLdsDisabled) &&
         !entry.values.contains(kLdsComputedState);
}

std::string IdOf(const Entry& entry) {
  // 389 Directory Server adds entryUUID to existing entries in an upgrade.
  for (const char* name : {"objectguid", "nsuniqueid", "entryuuid"}) {
    if (entry.values.contains(name)) return absl::BytesToHexString(AttributeOf(entry, name));
  }
  return "";
}

uint64_t CreatedUnixMs(const Entry& entry) {
  absl::Time time;
  return absl::ParseTime("%E4Y%m%d%H%M%E*S%Ez", AttributeOf(entry, "createtimestamp"), &time,
                         nullptr)
             ? absl::ToUnixMillis(time)
             : 0;
}

}  // namespace ballast::s3::ldap
