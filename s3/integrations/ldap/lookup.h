// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/client.h"
#include "client/public/cancellation.h"
#include "common/env/sockets/tcp_socket.h"
#include "s3/integrations/ldap/person.h"
#include "s3/integrations/ldap/settings.h"

namespace ballast::s3::ldap {

class Connection;
struct Entry;

// Searches the directory as the lookup account, over one connection. A user counts only if the entry
// is below a base, matches the filter, and is not disabled. For one thread at a time.
// Failure: UNAVAILABLE, or FAILED_PRECONDITION for what the server refuses. Both name the setting.
// RESOURCE_EXHAUSTED for a user with more groups than the server lists, or with over 100 login names.
class Lookup {
 public:
  // `cancel` may be null, and outlives it.
  static absl::StatusOr<std::unique_ptr<Lookup>> Open(const Settings& settings,
                                                      client::Cancellation* cancel);
  ~Lookup();

  // Nothing unless exactly one user has the login name.
  absl::StatusOr<std::optional<Person>> FindUser(const std::string& name);
  // `name` is the login name that was typed or last known, if any. It stays that while the entry has it.
  absl::StatusOr<std::optional<Person>> FindUserByDn(const std::string& dn,
                                                     const std::string& name = "");
  // The normalized DN of an entry below a base of groups.
  absl::StatusOr<std::optional<std::string>> FindGroup(const std::string& dn);

  // The directory's DN of the user whom FindUser would return, without the search for groups.
  absl::StatusOr<std::optional<std::string>> FindDn(const std::string& name);
  // Binds as the user, and then as the lookup account again.
  absl::StatusOr<bool> CheckPassword(const std::string& dn, const std::string& password);

  // That all bases exist, and the server accepts the filter for groups.
  absl::Status CheckBases();
  // That the filter matches somebody.
  absl::Status CheckAnyUser();
  // That disabled users can be told from others, among a sample and all whom this object has found.
  absl::Status CheckAccountStates();
  // Fails only if the filter for groups provably finds none for anybody. Returns what was verified.
  absl::StatusOr<std::string> CheckGroupFilter();

 private:
  Lookup(Settings settings, std::unique_ptr<Connection> connection);

  absl::Status BindLookupAccount();
  absl::StatusOr<std::vector<Entry>> SearchUsers(const std::string& filter, int limit);
  // Those with which the user could log in. `known` comes first if the entry has it.
  absl::StatusOr<std::vector<std::string>> NamesOf(const Entry& entry, const std::string& known);
  absl::StatusOr<std::vector<std::string>> GroupsOf(const Person& person);
  // Whether it matches anything below a base of groups. Nothing if the server refuses the search.
  absl::StatusOr<std::optional<bool>> MatchesInGroupBases(const std::string& filter);
  absl::Status CheckGroupFilterDefined();

  const Settings settings_;
  const std::unique_ptr<Connection> connection_;
  bool group_filter_checked_ = false;
  std::string dn_without_state_;  // of a user for whom HidesAccountState holds
};

// What was verified. The error names the setting to change. `cancel` may be null.
absl::StatusOr<std::vector<std::string>> Probe(const Settings& settings,
                                               client::Cancellation* cancel);

// Name lookups with a timeout. `cancel` may be null. Failure: UNAVAILABLE.

// Whether `lookup` has finished in time. Otherwise it keeps running, so it must own what it uses.
bool AwaitLookup(std::function<void()> lookup, absl::Duration timeout,
                 client::Cancellation* cancel);

// Those of the settings or their SRV record, in the order to try.
absl::StatusOr<std::vector<Server>> FindServers(const Settings& settings,
                                                client::Cancellation* cancel);
absl::StatusOr<std::vector<TcpEndpoint>> FindAddresses(const Server& server, absl::Duration timeout,
                                                       client::Cancellation* cancel);

// The servers in a DNS response, by priority and weight. Pure.
std::vector<Server> ParseSrvResponse(absl::string_view response);
// The name that the server's certificate must have. DNS is not authenticated, so a record cannot
// choose one outside its own domain. Pure.
std::string CertifiedName(const Settings& settings, const Server& server);

}  // namespace ballast::s3::ldap
