// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "admin/message_json.h"
#include "client/public/client.h"
#include "importer/apply/document.h"
#include "importer/apply/store.h"
#include "s3/api/options.h"

// Buckets, policies, groups, users, keys and integrations from a file (docs/operations/provisioning.md).

namespace ballast::apply {

struct Report {
  struct Change {
    // "bucket", "policy", "group", "user", "key", "integration", "ldap_user", "ldap_group", "disk", "class",
    // "protection", "settings", "kms_key", or that of a Section
    std::string kind;
    std::string name;
    bool created = false;               // otherwise updated
    std::vector<std::string> settings;  // those that are written; not of an identity
  };
  std::vector<Change> changes;
  size_t unchanged = 0;
  std::vector<std::string> warnings;   // "FILE:LINE: text"
  std::set<int> refused_lines;         // of what a start could not apply to the cluster
  std::vector<std::string> postponed;  // the integrations that a start could not apply
};

// At a node's start, nothing may depend on an outside service.
enum class Mode { kApply, kDryRun, kStart };

// "2 created, 1 updated, 5 unchanged".
std::string Summary(const Report& report);

// Writes what differs, and deletes nothing. Several processes may apply the same document at once.
//   INVALID_ARGUMENT  as for ReadDocument, if the document conflicts with the store; nothing was changed
//   others            the cluster's; some changes may have been made, and another call completes them
absl::StatusOr<Report> Apply(const Document& document, BucketApi& api, const AdminCall& admin,
                             bool dry_run);

// The same at the start of `node`, without what would undo a revocation (bucket_plan.h). It needs no S3 endpoint, but
// a `client` that can store access keys: its cluster is up, and this process has the sealing key. Of `endpoint` it
// uses the master keys.
absl::StatusOr<Report> Provision(const Document& document, client::Client& client,
                                 const s3::EndpointOptions& endpoint, const std::string& node);

// Writes a store's configuration as the file that ReadDocument reads.

struct Exported {
  admin::Json file;                   // has no secret
  std::vector<std::string> left_out;  // what the store has, and a file cannot describe
};
absl::StatusOr<Exported> Export(BucketApi& api, const AdminCall& admin);

std::string YamlOf(const Exported& exported);

}  // namespace ballast::apply
