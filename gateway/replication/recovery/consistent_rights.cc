// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/recovery/consistent_rights.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/admin/records.h"
#include "client/records/kinds.h"
#include "common/base/status_macros.h"
#include "common/types/restore_record.h"

namespace ballast::recovery {
namespace {

constexpr int kExactReadsMax = 10;
constexpr int kRightsReadsMax = 30;

using RightsListing = std::set<std::pair<std::string, uint64_t>>;  // keys and generations

absl::StatusOr<RightsListing> ListRights(client::Client& client) {
  RightsListing listing;
  for (const char* const directory :
       {"s3/policies", "s3/groups", "s3/ldap", "s3/users", "access_keys", "s3/buckets"}) {
    ASSIGN_OR_RETURN(const auto records, client::Records(client, directory).List());
    for (const auto& [name, record] : records) {
      if (IsConsoleLoginRecord(record.key())) continue;  // no other store gets it
      listing.emplace(record.key(), record.generation());
    }
  }
  return listing;
}

struct ChangedRights {
  std::set<std::string> callers;  // users and access keys
  // What one access check depends on. It has one user, key and bucket, so those count by kind.
  std::set<std::string> caller_inputs;
  std::set<std::string> other_inputs;
};

ChangedRights CompareRights(const RightsListing& before, const RightsListing& after) {
  RightsListing differing;
  std::ranges::set_symmetric_difference(before, after, std::inserter(differing, differing.end()));
  ChangedRights changed;
  for (const auto& [key, generation] : differing) {
    const std::string kind(client::KindOfRecord(key)->path);
    if (kind == "s3/users/" || kind == "access_keys/") {
      changed.callers.insert(key);
      changed.caller_inputs.insert(kind);
    } else {
      changed.other_inputs.insert(kind == "s3/buckets/" ? kind : key);
    }
  }
  return changed;
}

}  // namespace

absl::StatusOr<std::set<std::string>> ReadRightsConsistently(
    client::Client& client, absl::FunctionRef<absl::Status()> read) {
  ASSIGN_OR_RETURN(RightsListing before, ListRights(client));
  for (int attempt = 1; attempt <= kRightsReadsMax; ++attempt) {
    RETURN_IF_ERROR(read());
    ASSIGN_OR_RETURN(RightsListing after, ListRights(client));
    ChangedRights changed = CompareRights(before, after);
    const size_t others = changed.other_inputs.size();
    if (others + changed.caller_inputs.size() <= 1) return std::set<std::string>();
    if (others <= 1 && attempt >= kExactReadsMax) return std::move(changed.callers);
    before = std::move(after);
  }
  return absl::UnavailableError("policies, groups or LDAP mappings are still being changed");
}

}  // namespace ballast::recovery
