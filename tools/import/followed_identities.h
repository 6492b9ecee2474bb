// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "gateway/admin/methods/supplied_identities.h"
#include "tools/import/store_import.h"

namespace ballast::s3::importer {

// The identities that earlier runs have imported from the job's source. They get the changes that the
// source has made since, and keep those made at the destination. Names are those of admin::OriginName.
class FollowedIdentities {
 public:
  explicit FollowedIdentities(const StoreJob& job) : job_(job) {}

  absl::Status Load();
  bool empty() const { return earlier_.empty(); }
  bool Contains(const std::string& name) const { return earlier_.contains(name); }

  // Takes all rights from those that `is_gone` selects: it disables users, keys and groups, and empties mappings.
  absl::Status Revoke(absl::FunctionRef<bool(const std::string& name)> is_gone);

  // Reduces an entry of the source to what the source has changed. False if nothing is to be sent.
  bool Reduce(const std::string& name, admin::Message& entry);

  // The destination now follows the entry. That is durable after the next Save.
  void Adopt(const std::string& name, const admin::Message& entry);
  absl::Status Save();

 private:
  const StoreJob& job_;
  Supplied earlier_;  // the source's values at the last run
  api::Identities exported_;
  Supplied stored_;  // its digests
  Supplied unsaved_;
  Supplied disputed_;  // the earlier values of the fields that both stores have changed
};

}  // namespace ballast::s3::importer
