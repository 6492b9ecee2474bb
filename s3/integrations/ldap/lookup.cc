// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/ldap/lookup.h"

#include <netinet/in.h>
#include <resolv.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "s3/integrations/ldap/connection.h"

namespace ballast::s3::ldap {
namespace {

// The settings of each kind of search start with these.
constexpr char kUserSearch[] = "user_dn_search";
constexpr char kGroupSearch[] = "group_search";

constexpr size_t kLoginNamesMax = 100;
constexpr int kStateSampleUsers = 20;

absl::Status SearchFailed(const absl::Status& status, const char* kind, const std::string& base) {
  const std::string text =
      absl::StrCat("the search at '", base, "' failed (", status.message(), ")");
  if (absl::IsUnavailable(status)) return absl::UnavailableError(text);
  if (absl::IsResourceExhausted(status)) {
    return absl::ResourceExhaustedError(
        absl::StrCat(text, "; raise the limit, or narrow ", kind, "_filter"));
  }
  return absl::FailedPreconditionError(absl::StrCat(
      text, "; check ", kind,
      absl::IsInvalidArgument(status) ? "_filter"
                                      : "_base_dn, and the rights and limits of lookup_bind_dn"));
}

// One of several bases may have been deleted with its entries, and they may overlap.
absl::StatusOr<std::vector<Entry>> SearchBases(Connection& connection, const char* kind,
                                               const std::vector<std::string>& bases,
                                               Search search) {
  std::vector<Entry> all;
  size_t missing = 0;
  search.subtree = true;
  for (const std::string& base : bases) {
    search.base = base;
    absl::StatusOr<std::vector<Entry>> found = connection.Find(search);
    if (absl::IsNotFound(found.status()) && ++missing < bases.size()) continue;
    if (!found.ok()) return SearchFailed(found.status(), kind, base);
    absl::c_move(*found, std::back_inserter(all));
  }
  std::ranges::sort(all, {}, &Entry::dn);
  all.erase(std::ranges::unique(all, {}, &Entry::dn).begin(), all.end());
  return all;
}

bool IsBelowAny(const std::string& dn, const std::vector<std::string>& bases) {
  return absl::c_any_of(bases, [&dn](const std::string& base) { return IsBelow(dn, base); });
}

constexpr size_t kSrvServersMax = 8;

std::string QuerySrv(const std::string& name) {
  struct __res_state state = {};
  if (res_ninit(&state) != 0) return "";
  std::string response(NS_MAXMSG, '\0');
  const int size = res_nquery(&state, name.c_str(), ns_c_in, ns_t_srv,
                              reinterpret_cast<unsigned char*>(response.data()), NS_MAXMSG);
  res_nclose(&state);
  return response.substr(0, std::max(size, 0));
}

}  // namespace

Lookup::Lookup(Settings settings, std::unique_ptr<Connection> connection)
    : settings_(std::move(settings)), connection_(std::move(connection)) {}

Lookup::~Lookup() = default;

absl::StatusOr<std::unique_ptr<Lookup>> Lookup::Open(const Settings& settings,
                                                     client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const std::vector<Server> servers, FindServers(settings, cancel));
  std::vector<std::string> failures;
  for (const Server& server : servers) {
    auto connection = Connection::Open(settings, server, cancel);
    absl::Status status = connection.status();
    if (status.ok()) {
      std::unique_ptr<Lookup> lookup(new Lookup(settings, *std::move(connection)));
      status = lookup->BindLookupAccount();
      if (status.ok()) return lookup;
      // Further attempts could lock the account.
      if (!absl::IsUnavailable(status)) return status;
    }
    failures.push_back(absl::StrCat(server.ToString(), ": ", status.message()));
  }
  return absl::UnavailableError(absl::StrJoin(failures, ", and "));
}

absl::Status Lookup::BindLookupAccount() {
  const absl::Status status = connection_->Bind(settings_.bind_dn, settings_.bind_password);
  if (status.ok()) return status;
  const std::string text =
      absl::StrCat("the bind of the lookup account failed (", status.message(), ")");
  if (!absl::IsUnavailable(status))
    return absl::FailedPreconditionError(text + "; check lookup_bind_dn and lookup_bind_password");
  const bool plain = settings_.transport == Settings::Transport::kPlain;
  return absl::UnavailableError(text + (plain ? "; check server_addr and server_insecure" : ""));
}

absl::StatusOr<std::vector<Entry>> Lookup::SearchUsers(const std::string& filter, int limit) {
  return SearchBases(*connection_, kUserSearch, settings_.user_bases,
                     {.base = "",
                      .filter = filter,
                      .attributes = UserAttributes(settings_.user_filter),
                      .limit = limit});
}

absl::StatusOr<std::vector<std::string>> Lookup::NamesOf(const Entry& entry,
                                                         const std::string& known) {
  const std::vector<std::string> values = LoginNamesOf(entry, settings_.user_filter);
  if (values.size() > kLoginNamesMax) {
    return absl::ResourceExhaustedError(absl::StrCat("'", entry.dn, "' has over ", kLoginNamesMax,
                                                     " login names; narrow user_dn_search_filter"));
  }
  std::vector<std::string> names;
  for (const std::string& value : values) {
    if (Fold(value) == known) {
      names.insert(names.begin(), value);
      continue;
    }
    // Users can often edit their own mail, and must not take another's name and groups with it.
    ASSIGN_OR_RETURN(const auto holders, SearchUsers(FillFilter(settings_.user_filter, value), 2));
    if (holders.size() == 1 && DnKey(holders[0].dn) == DnKey(entry.dn)) names.push_back(value);
  }
  return names;
}

absl::StatusOr<std::vector<std::string>> Lookup::GroupsOf(const Person& person) {
  // A Deny must hold whichever name the user types.
  std::set<std::string> filters = {FillFilter(settings_.group_filter, person.username, person.dn)};
  for (const std::string& alias : person.aliases)
    filters.insert(FillFilter(settings_.group_filter, alias, person.dn));
  std::set<std::string> groups;
  for (const std::string& filter : filters) {
    ASSIGN_OR_RETURN(const auto entries,
                     SearchBases(*connection_, kGroupSearch, settings_.group_bases,
                                 {.base = "", .filter = filter}));
    for (const Entry& entry : entries) groups.insert(entry.dn);
  }
  // A misspelled attribute must not lift the Denies of groups.
  if (groups.empty()) RETURN_IF_ERROR(CheckGroupFilterDefined());
  return std::vector<std::string>(groups.begin(), groups.end());
}

absl::StatusOr<std::optional<std::string>> Lookup::FindDn(const std::string& name) {
  ASSIGN_OR_RETURN(const auto entries, SearchUsers(FillFilter(settings_.user_filter, name), 2));
  if (entries.size() != 1 || IsDisabled(entries[0], RealClock().WallNow())) return std::nullopt;
  return entries[0].dn;
}

absl::StatusOr<std::optional<Person>> Lookup::FindUser(const std::string& name) {
  ASSIGN_OR_RETURN(const std::optional<std::string> dn, FindDn(name));
  if (!dn.has_value()) return std::nullopt;
  return FindUserByDn(*dn, name);
}

absl::StatusOr<std::optional<Person>> Lookup::FindUserByDn(const std::string& dn,
                                                           const std::string& name) {
  if (!IsBelowAny(dn, settings_.user_bases)) return std::nullopt;
  const std::string& filter = settings_.user_filter;
  // The login name may have changed.
  const Search search{.base = dn,
                      .filter = name.empty() ? FilterForAnyName(filter)
                                             : absl::StrCat("(|", FillFilter(filter, name),
                                                            FilterForAnyName(filter), ")"),
                      .attributes = UserAttributes(filter)};
  const absl::StatusOr<std::vector<Entry>> found = connection_->Find(search);
  if (absl::IsNotFound(found.status())) return std::nullopt;
  if (!found.ok()) return SearchFailed(found.status(), kUserSearch, dn);
  if (found->empty() || IsDisabled(found->front(), RealClock().WallNow())) return std::nullopt;
  const Entry& entry = found->front();
  if (HidesAccountState(entry)) dn_without_state_ = entry.dn;
  const std::string known = Fold(absl::StripAsciiWhitespace(name));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, NamesOf(entry, known));
  Person person{entry.dn, names.empty() ? known : names[0], {}, IdOf(entry), CreatedUnixMs(entry)};
  person.inherits = settings_.accept_new_ids;
  if (!names.empty()) person.aliases.assign(names.begin() + 1, names.end());
  ASSIGN_OR_RETURN(person.groups, GroupsOf(person));
  return person;
}

absl::StatusOr<std::optional<std::string>> Lookup::FindGroup(const std::string& dn) {
  if (!IsBelowAny(dn, settings_.group_bases)) return std::nullopt;
  const absl::StatusOr<std::vector<Entry>> found = connection_->Find({.base = dn});
  if (found.ok() ? found->empty() : absl::IsNotFound(found.status())) return std::nullopt;
  if (!found.ok()) return SearchFailed(found.status(), kGroupSearch, dn);
  return NormalizeDn(found->front().dn).value_or(dn);
}

absl::StatusOr<bool> Lookup::CheckPassword(const std::string& dn, const std::string& password) {
  // Servers take these for an anonymous bind, which succeeds.
  if (dn.empty() || password.empty() || password.find('\0') != std::string::npos) return false;
  const absl::Status status = connection_->Bind(dn, password);
  if (absl::IsUnavailable(status)) return status;
  RETURN_IF_ERROR(BindLookupAccount());
  return status.ok();
}

absl::Status Lookup::CheckBases() {
  for (const std::string& base : settings_.user_bases) {
    RETURN_IF_ERROR(
        SearchBases(*connection_, kUserSearch, {base},
                    {.base = "", .filter = FillFilter(settings_.user_filter, "nobody"), .limit = 1})
            .status());
  }
  for (const std::string& base : settings_.group_bases) {
    RETURN_IF_ERROR(
        SearchBases(
            *connection_, kGroupSearch, {base},
            {.base = "", .filter = FillFilter(settings_.group_filter, "nobody", base), .limit = 1})
            .status());
  }
  return absl::OkStatus();
}

absl::StatusOr<std::optional<bool>> Lookup::MatchesInGroupBases(const std::string& filter) {
  const auto found = SearchBases(*connection_, kGroupSearch, settings_.group_bases,
                                 {.base = "", .filter = filter, .limit = 1});
  if (absl::IsUnavailable(found.status())) return found.status();
  return found.ok() ? std::optional<bool>(!found->empty()) : std::optional<bool>();
}

absl::Status Lookup::CheckGroupFilterDefined() {
  if (group_filter_checked_ || settings_.group_bases.empty()) return absl::OkStatus();
  // This name is valid as text and as a number.
  const std::string filter = FillFilter(settings_.group_filter, "0", settings_.user_bases[0]);
  ASSIGN_OR_RETURN(const auto defined, MatchesInGroupBases(FilterIfDefined(filter)));
  if (!defined.value_or(true)) {
    // The server may show no entry at all, or lack negations.
    ASSIGN_OR_RETURN(const auto control, MatchesInGroupBases(FilterIfDefined("(cn=0)")));
    if (control.value_or(false)) {
      return absl::FailedPreconditionError(
          "the server cannot evaluate group_search_filter; check its attributes and classes, its "
          "use of %d and %s, and the rights of lookup_bind_dn");
    }
  }
  group_filter_checked_ = true;
  return absl::OkStatus();
}

absl::StatusOr<std::string> Lookup::CheckGroupFilter() {
  RETURN_IF_ERROR(CheckGroupFilterDefined());
  ASSIGN_OR_RETURN(const auto matches,
                   MatchesInGroupBases(FilterForAnyMember(settings_.group_filter)));
  if (matches.value_or(false)) return "the filter for groups matches groups";
  ASSIGN_OR_RETURN(const auto any,
                   MatchesInGroupBases("(|(member=*)(uniqueMember=*)(memberUid=*))"));
  if (!matches.has_value() || !any.has_value())
    return "the filter for groups is not verified: the server refuses to list groups";
  if (!*any) return "the filter for groups is not verified: no group has members yet";
  return absl::FailedPreconditionError(
      "group_search_filter matches no group for any user, although group_search_base_dn has groups "
      "with members");
}

absl::Status Lookup::CheckAccountStates() {
  ASSIGN_OR_RETURN(const auto sample,
                   SearchUsers(FilterForAnyName(settings_.user_filter), kStateSampleUsers));
  const auto hidden = absl::c_find_if(sample, HidesAccountState);
  if (hidden != sample.end()) dn_without_state_ = hidden->dn;
  if (dn_without_state_.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "lookup_bind_dn cannot read userAccountControl of '", dn_without_state_,
      "', so a disabled user would keep keys and sessions; let it read that attribute and "
      "accountExpires"));
}

absl::Status Lookup::CheckAnyUser() {
  ASSIGN_OR_RETURN(const auto entries, SearchUsers(FilterForAnyName(settings_.user_filter), 1));
  if (!entries.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "no user is visible; check user_dn_search_filter, user_dn_search_base_dn, and the rights of "
      "lookup_bind_dn");
}

absl::StatusOr<std::vector<std::string>> Probe(const Settings& settings,
                                               client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const auto lookup, Lookup::Open(settings, cancel));
  RETURN_IF_ERROR(lookup->CheckBases());
  RETURN_IF_ERROR(lookup->CheckAnyUser());
  RETURN_IF_ERROR(lookup->CheckAccountStates());
  std::vector<std::string> verified = {
      settings.transport == Settings::Transport::kPlain ? "connected without TLS"
      : settings.skip_verify ? "connected with TLS, without verifying the certificate"
                             : "connected with TLS",
      settings.bind_password.empty() ? "bound anonymously" : "bound as " + settings.bind_dn,
      "the filter matches users"};
  if (!settings.group_bases.empty()) {
    ASSIGN_OR_RETURN(const std::string groups, lookup->CheckGroupFilter());
    verified.push_back(groups);
  }
  return verified;
}

bool AwaitLookup(std::function<void()> lookup, absl::Duration timeout,
                 client::Cancellation* cancel) {
  const auto ended = std::make_shared<client::Cancellation>();
  const client::Cancellation::Hook hook(cancel, [&ended] { ended->Cancel(); });
  if (ended->cancelled()) return false;
  try {
    std::thread([ended, run = std::move(lookup)] {
      run();
      ended->Cancel();
    }).detach();
  } catch (const std::system_error&) {
    return false;
  }
  return ended->WaitFor(timeout) && (cancel == nullptr || !cancel->cancelled());
}

absl::StatusOr<std::vector<Server>> FindServers(const Settings& settings,
                                                client::Cancellation* cancel) {
  if (settings.srv_record.empty()) return settings.servers;
  const auto found = std::make_shared<std::vector<Server>>();
  const auto lookup = [found, name = settings.srv_record] {
    *found = ParseSrvResponse(QuerySrv(name));
  };
  if (AwaitLookup(lookup, settings.timeout, cancel) && !found->empty()) return *found;
  return absl::UnavailableError(absl::StrCat("the name lookup of the SRV record ",
                                             settings.srv_record,
                                             " failed; check server_addr and srv_record_name"));
}

absl::StatusOr<std::vector<TcpEndpoint>> FindAddresses(const Server& server, absl::Duration timeout,
                                                       client::Cancellation* cancel) {
  const auto found = std::make_shared<std::vector<TcpEndpoint>>();
  const auto lookup = [found, address = server.ToString()] { *found = ResolveTcpAddress(address); };
  if (AwaitLookup(lookup, timeout, cancel) && !found->empty()) return *found;
  return absl::UnavailableError("the name lookup failed; check server_addr");
}

std::vector<Server> ParseSrvResponse(absl::string_view response) {
  const auto* const bytes = reinterpret_cast<const unsigned char*>(response.data());
  const size_t size = response.size();
  const auto number = [&](size_t at) {
    return at + 2 <= size ? bytes[at] << 8 | bytes[at + 1] : 0;
  };
  char name[NS_MAXDNAME] = {};
  const auto read_name = [&](size_t at) {
    return at < size ? dn_expand(bytes, bytes + size, bytes + at, name, sizeof name) : -1;
  };
  std::multimap<std::pair<int, int>, Server> ranked;
  const int questions = number(4);
  size_t at = NS_HFIXEDSZ;
  for (int index = 0; index < questions + number(6); ++index) {
    const int name_bytes = read_name(at);
    if (name_bytes < 0) break;
    at += name_bytes;
    if (index < questions) {
      at += NS_QFIXEDSZ;
      continue;
    }
    const size_t data = at + NS_RRFIXEDSZ;  // priority, weight, port, target
    if (number(at) == ns_t_srv && read_name(data + 6) > 0 && name[0] != '\0')
      ranked.emplace(std::pair(number(data), -number(data + 2)), Server{name, number(data + 4)});
    at = data + number(data - 2);
  }
  std::vector<Server> servers;
  for (const auto& entry : ranked) {
    if (servers.size() < kSrvServersMax) servers.push_back(entry.second);
  }
  return servers;
}

std::string CertifiedName(const Settings& settings, const Server& server) {
  if (settings.srv_record.empty()) return server.host;
  const std::string& record = settings.srv_record;
  const std::string domain = record.substr(record.find('.', record.rfind('_')) + 1);
  return absl::EndsWithIgnoreCase(server.host, "." + domain) ? server.host : domain;
}

}  // namespace ballast::s3::ldap
