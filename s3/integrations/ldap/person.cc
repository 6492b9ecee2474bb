// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/ldap/person.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/records/records.h"
#include "common/security/crypto.h"
#include "common/types/objects/key.h"

namespace ballast::s3::ldap {
namespace {

constexpr size_t kAccountHashBytes = 16;
constexpr size_t kDisplayNameBytesMax = 256;
constexpr char kSuspendedClaim[] = "suspended_unix_ms";

std::string ClaimOf(const client::User& user, const char* name) {
  const auto found = user.claims.find(name);
  return found == user.claims.end() || found->second.empty() ? "" : found->second[0];
}

}  // namespace

std::string AccountOf(absl::string_view dn) {
  return "ldap$" + absl::BytesToHexString(security::Sha256(DnKey(dn)).substr(0, kAccountHashBytes));
}

client::User UserOf(const Person& person) {
  client::User user;
  user.name = AccountOf(person.dn);
  user.manages_keys = true;
  user.minio_rules = true;
  user.provider = kProvider;
  user.subject = NormalizeDn(person.dn).value_or("");
  user.display_name = person.username.empty() ? user.subject : person.username;
  if (!client::IsOneLine(user.display_name, kDisplayNameBytesMax)) user.display_name = user.name;
  user.claims = {{"dn", {person.dn}}, {"username", {person.username}}, {"id", {person.id}}};
  std::vector<std::string>& groups = user.claims["groups"];
  for (const std::string& group : person.groups)
    groups.push_back(NormalizeDn(group).value_or(group));
  client::NormalizeNames(groups);
  return user;
}

Person PersonOf(const client::User& user) {
  Person person{
      .dn = ClaimOf(user, "dn"), .username = ClaimOf(user, "username"), .id = ClaimOf(user, "id")};
  if (user.claims.contains("groups")) person.groups = user.claims.at("groups");
  return person;
}

uint64_t SuspendedSince(const client::User& user) {
  uint64_t unix_ms = 0;
  return absl::SimpleAtoi(ClaimOf(user, kSuspendedClaim), &unix_ms) ? unix_ms : 0;
}

bool IsSamePerson(const client::User& user, const Person& found) {
  if (found.inherits) return true;
  const std::string id = ClaimOf(user, "id");
  if (!id.empty() && !found.id.empty()) return id == found.id;
  // Without ids, an entry that returns must be older than its absence. Its time is in whole seconds.
  const uint64_t suspended = SuspendedSince(user);
  return suspended == 0 ||
         (found.created_unix_ms != 0 && found.created_unix_ms + 1000 <= suspended);
}

std::optional<client::User> PlanAccount(client::User user, const std::optional<Person>& found,
                                        absl::Time now) {
  if (!found.has_value() || !IsSamePerson(user, *found)) {
    const auto since = static_cast<int64_t>(SuspendedSince(user));
    if (since == 0) {
      user.claims[kSuspendedClaim] = {absl::StrCat(absl::ToUnixMillis(now))};
    } else if (now - absl::FromUnixMillis(since) > kSuspensionMax && !user.disabled) {
      return std::nullopt;
    }
    return user;
  }
  Person person = *found;
  if (person.id.empty()) person.id = ClaimOf(user, "id");
  // Objects may be stored under the name and the spelling that another store, or the first login, used.
  const std::string known = ClaimOf(user, "username");
  const auto is_known = [&known](const std::string& name) { return Fold(name) == Fold(known); };
  if (person.username.empty() || is_known(person.username) ||
      absl::c_any_of(person.aliases, is_known)) {
    person.username = known;
  }
  client::User current = UserOf(person);
  if (person.username != known) user.display_name = std::move(current.display_name);
  user.subject = std::move(current.subject);
  user.claims = std::move(current.claims);
  return user;
}

namespace {

constexpr size_t kDnBytesMax = 4096;
constexpr absl::string_view kDnSpecials = "\"+,;<>\\";

// With a shift of 1, capitals and small letters alternate. A library's tables would change with its
// version of Unicode.
struct Capitals {
  char32_t first, last;
  int shift;
};
constexpr Capitals kCapitals[] = {
    {0x41, 0x5a, 32},   {0xc0, 0xd6, 32},   {0xd8, 0xde, 32},    {0x100, 0x12e, 1},
    {0x132, 0x136, 1},  {0x139, 0x147, 1},  {0x14a, 0x176, 1},   {0x178, 0x178, -121},
    {0x179, 0x17d, 1},  {0x1a0, 0x1a0, 1},  {0x1af, 0x1af, 1},   {0x1cd, 0x1db, 1},
    {0x1f8, 0x21e, 1},  {0x386, 0x386, 38}, {0x388, 0x38a, 37},  {0x38c, 0x38c, 64},
    {0x38e, 0x38f, 63}, {0x391, 0x3ab, 32}, {0x400, 0x40f, 80},  {0x410, 0x42f, 32},
    {0x490, 0x4be, 1},  {0x4d0, 0x4f4, 1},  {0x1e00, 0x1e94, 1}, {0x1ea0, 0x1ef8, 1}};

struct Accent {
  char32_t mark;
  std::u32string_view plain, composed;
};
constexpr Accent kAccents[] = {{0x300, U"aeiou", U"àèìòù"},
                               {0x301, U"aceilnorsuyz", U"áćéíĺńóŕśúýź"},
                               {0x302, U"aeiou", U"âêîôû"},
                               {0x303, U"ano", U"ãñõ"},
                               {0x304, U"aeiou", U"āēīōū"},
                               {0x306, U"agи", U"ăğй"},
                               {0x307, U"ez", U"ėż"},
                               {0x308, U"aeiouyе", U"äëïöüÿё"},
                               {0x30a, U"au", U"åů"},
                               {0x30b, U"ou", U"őű"},
                               {0x30c, U"cdelnrstz", U"čďěľňřšťž"},
                               {0x326, U"st", U"șț"},
                               {0x327, U"cst", U"çşţ"},
                               {0x328, U"aeiu", U"ąęįų"}};

void AppendFolded(char32_t letter, std::u32string& text) {
  for (const Accent& accent : kAccents) {
    if (accent.mark != letter || text.empty()) continue;
    if (const size_t at = accent.plain.find(text.back()); at != std::u32string_view::npos) {
      text.back() = accent.composed[at];
      return;
    }
  }
  const auto* const range = absl::c_find_if(kCapitals, [letter](const Capitals& one) {
    return letter >= one.first && letter <= one.last &&
           (one.shift != 1 || (letter - one.first) % 2 == 0);
  });
  text.push_back(range == std::end(kCapitals) ? letter : letter + range->shift);
}

// Requires: valid UTF-8.
std::string FoldUnicode(absl::string_view text) {
  std::u32string letters;
  for (size_t at = 0; at < text.size();) {
    char32_t letter = static_cast<unsigned char>(text[at++]);
    int more = (letter >= 0xc0) + (letter >= 0xe0) + (letter >= 0xf0);
    if (more > 0) letter &= 0x3f >> more;
    for (; more > 0; --more) letter = letter << 6 | (text[at++] & 0x3f);
    AppendFolded(letter, letters);
  }
  std::string folded;
  for (const char32_t letter : letters) {
    int more = (letter >= 0x80) + (letter >= 0x800) + (letter >= 0x10000);
    folded += static_cast<char>(more == 0 ? letter : 0xff80 >> more | letter >> 6 * more);
    while (more-- > 0) folded += static_cast<char>(0x80 | (letter >> 6 * more & 0x3f));
  }
  return folded;
}

// Up to the next separator.
std::optional<std::string> ConsumeDnValue(absl::string_view& rest) {
  std::string value;
  size_t significant = 0;
  while (!rest.empty() && rest[0] != ',' && rest[0] != '+' && rest[0] != ';') {
    const bool escaped = absl::ConsumePrefix(&rest, "\\");
    if (rest.empty()) return std::nullopt;
    char next = rest[0];
    if (escaped && absl::ascii_isalnum(next)) {
      int byte = 0;
      if (rest.size() < 2 || !absl::ascii_isxdigit(rest[1]) ||
          !absl::SimpleHexAtoi(rest.substr(0, 2), &byte))
        return std::nullopt;
      next = static_cast<char>(byte);
      rest.remove_prefix(1);
    }
    rest.remove_prefix(1);
    if (escaped || next != ' ' || !value.empty()) value += next;
    if (escaped || next != ' ') significant = value.size();
  }
  value.resize(significant);
  return !value.empty() && IsValidUtf8(value) ? std::optional(value) : std::nullopt;
}

std::string EscapeDnValue(absl::string_view value) {
  std::string text;
  for (size_t at = 0; at < value.size(); ++at) {
    const char c = value[at];
    if (absl::ascii_iscntrl(c)) {
      absl::StrAppend(&text, "\\", absl::BytesToHexString(value.substr(at, 1)));
      continue;
    }
    if (absl::StrContains(kDnSpecials, c) || (c == '#' && at == 0) ||
        (c == ' ' && (at == 0 || at + 1 == value.size())))
      text += '\\';
    text += c;
  }
  return text;
}

// None if it is invalid.
std::vector<std::string> RdnsOf(absl::string_view rest, bool folded) {
  if (rest.size() > kDnBytesMax) return {};
  const auto is_of_type = [](char c) { return absl::ascii_isalnum(c) || c == '-' || c == '.'; };
  std::vector<std::string> rdns;
  std::vector<std::string> pairs;
  for (;; rest.remove_prefix(1)) {
    const size_t equals = rest.find('=');
    const absl::string_view type = absl::StripAsciiWhitespace(rest.substr(0, equals));
    if (equals == absl::string_view::npos || type.empty() || !absl::c_all_of(type, is_of_type))
      return {};
    rest.remove_prefix(equals + 1);
    const std::optional<std::string> value = ConsumeDnValue(rest);
    if (!value.has_value()) return {};
    pairs.push_back(absl::StrCat(absl::AsciiStrToLower(type), "=",
                                 EscapeDnValue(folded ? Fold(*value) : *value)));
    if (absl::StartsWith(rest, "+")) continue;
    absl::c_sort(pairs);
    rdns.push_back(absl::StrJoin(pairs, "+"));
    pairs.clear();
    if (rest.empty()) return rdns;
  }
}

}  // namespace

std::string Fold(absl::string_view text) {
  const bool unicode = !absl::c_all_of(text, absl::ascii_isascii) && IsValidUtf8(text);
  return unicode ? FoldUnicode(text) : absl::AsciiStrToLower(text);
}

absl::StatusOr<std::string> NormalizeDn(absl::string_view dn) {
  const std::vector<std::string> rdns = RdnsOf(dn, /*folded=*/false);
  if (!rdns.empty()) return absl::StrJoin(rdns, ",");
  return absl::InvalidArgumentError(
      "not a valid DN, such as uid=alice,ou=people,dc=example,dc=org");
}

std::string DnKey(absl::string_view dn) { return absl::StrJoin(RdnsOf(dn, /*folded=*/true), ","); }

bool IsBelow(absl::string_view dn, absl::string_view base) {
  const std::vector<std::string> all = RdnsOf(dn, /*folded=*/true);
  const std::vector<std::string> end = RdnsOf(base, /*folded=*/true);
  return !end.empty() && end.size() <= all.size() &&
         std::equal(end.rbegin(), end.rend(), all.rbegin());
}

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
