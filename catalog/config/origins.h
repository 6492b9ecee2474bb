// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "client/public/client.h"

// What an import or a start has supplied before. A repetition applies only what has changed since, so
// it undoes no revocation (catalog/FORMATS.md).

namespace ballast::s3 {

using FieldDigests = std::map<std::string, std::string>;
// By a kind, a space and a name, such as "user alice".
using Supplied = std::map<std::string, FieldDigests>;

// Of the options and the provisioning files of all nodes, and of `ballast apply`.
inline constexpr char kStartOrigin[] = "start";

// Empty for an empty value.
std::string DigestOfValue(absl::string_view value);
// Null if it was not supplied.
const std::string* FindDigest(const Supplied& supplied, const std::string& entry,
                              const std::string& field);

// Empty if there is no record, or if it is damaged or its sealing key is lost. Failure: the client's.
absl::StatusOr<Supplied> ReadOrigin(client::Client& client, const std::string& origin);
// Replaces the entries of those names, and removes those that have no fields. Writes only if that is a change.
absl::Status ChangeOrigin(client::Client& client, const std::string& origin,
                          const Supplied& changes);

// The same for the source of an import. That records one bucket at a time, so its entries are spread over
// several records.
absl::StatusOr<Supplied> ReadOriginOfImport(client::Client& client, const std::string& source);
absl::Status ChangeOriginOfImport(client::Client& client, const std::string& source,
                                  const Supplied& changes);

// What earlier starts have supplied. A node that restarts with its old options must not undo the new
// ones of another, so each also has a record of its own.
class StartOrigin {
 public:
  // `client` outlives it.
  static absl::StatusOr<StartOrigin> Read(client::Client& client, const std::string& node);

  bool Knows(const std::string& entry) const;
  bool Repeats(const std::string& entry, const std::string& field, const std::string& digest) const;
  // As any node has supplied it last; empty if none has.
  std::string Latest(const std::string& entry, const std::string& field) const;
  // `now` has all of this node's entries whose names start with `prefix`. A store that is full must
  // still start, so a failure is only logged.
  void Record(absl::string_view prefix, Supplied now) const;

 private:
  StartOrigin(client::Client& client, const std::string& node)
      : client_(client), own_name_("start of node " + node) {}

  client::Client& client_;
  std::string own_name_;
  Supplied own_;
  Supplied latest_;  // of any node
};

}  // namespace ballast::s3
