// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "admin/contract.h"
#include "admin/methods/identity/identity_plan.h"
#include "client/client.h"
#include "client/public/client.h"
#include "protos/admin_standby.pb.h"

namespace ballast::admin::standby {

// What a copy records about each thing that it has received (replication/FORMATS.md). Pure.

// An entry refers only to those of earlier kinds.
enum class Kind { kPolicy, kGroup, kMapping, kUser, kKey, kBucket };

struct EntryName {
  Kind kind = Kind::kPolicy;
  std::string name;

  auto operator<=>(const EntryName&) const = default;
};

absl::string_view KindText(Kind kind);
// INVALID_ARGUMENT for an unknown kind.
absl::StatusOr<EntryName> ParseEntryName(absl::string_view kind, absl::string_view name);
api::StandbyEntry EntryMessage(const EntryName& name, absl::string_view detail = "");

struct Entry {
  enum class State {
    kReceived,
    kAbsent,    // the source no longer has it, and it has been disabled
    kPromoted,  // it is the store's own
    kShared,    // it is the store's own, and the source has it too
    kLocal,     // it is the store's own, and stays so after a demotion
  };
  // A key's values at the source.
  struct KeyRights {
    bool read_only = false;
    bool disabled = false;
  };

  bool is_own() const { return state != State::kReceived && state != State::kAbsent; }

  State state = State::kReceived;
  std::string source = "";  // the cluster that may change it; empty: any
  // What a promotion puts in force.
  std::optional<KeyRights> key = std::nullopt;
  std::optional<api::BucketSettings> bucket = std::nullopt;
  uint64_t generation = 0;  // of the record that was read
  bool conflicts = false;   // a source has sent a different user or group, or an unusable mapping
  // By source: the policies of the others that replicate to this bucket.
  std::map<std::string, api::BucketSettings> other_policies = {};
  // What a promotion puts in force for the directory.
  std::optional<api::Identities::Mapping> mapping = std::nullopt;
  bool enables_user = false;
  bool offered = false;  // by a demotion: the mapping in force is not the store's own
  // By source: the others' mappings of this DN that may deny. One with a left-out policy has none.
  std::map<std::string, api::Identities::Mapping> other_denies = {};
  // By a demotion: this unrestricted key stays in force only until a source changes or removes it.
  bool follows = false;
};

using Entries = std::map<EntryName, Entry>;

nlohmann::json EncodeEntry(const Entry& entry);
// Absent if it is damaged.
std::optional<Entry> DecodeEntry(absl::string_view text);

absl::StatusOr<Entries> ReadEntries(client::Client& client);
// Whether there is any. It reads none.
absl::StatusOr<bool> HasEntries(client::Client& client, client::Cancellation* cancel);
// Replaces the record of `entry.generation`.
absl::Status WriteEntry(client::Client& client, const EntryName& name, const Entry& entry);

// A directory user needs no key to log in, so a copy keeps the source's mappings only in its entries
// until it is promoted.

// Takes the offered mappings out of force, in one step. A repetition completes it.
absl::Status WithdrawMappings(client::Client& client, const api::Identities::Mappings& withdrawn,
                              absl::FunctionRef<absl::Status()> go_on);

// Puts the received mappings in force, and warns if the store has no directory. A repetition completes it.
absl::Status PromoteLdap(client::Client& client, const StoredIdentities& stored,
                         const Entries& entries, bool dry_run, api::PromoteCopyResponse& response);

// The name of a mapping that may deny something, and cannot be put in force; empty if there is none.
std::string FindLackingDeny(const StoredIdentities& stored, const Entries& entries);
bool HasReceivedLdap(const StoredIdentities& stored, const Entries& entries);
// Whether the store has other policies of its own for the entry's DN.
bool HasOwnMapping(const StoredIdentities& stored, const Entry& entry);

}  // namespace ballast::admin::standby
