// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/public/client.h"
#include "gateway/s3/api/options.h"

// Buckets, policies, groups, users and keys from a file (docs/operations/provisioning.md).

namespace ballast::apply {

// A file that has been read, with the secrets and policies that it refers to.
struct Document;

// Checks everything that needs no store.
//   INVALID_ARGUMENT  a line "FILE:LINE: problem" for each problem; none quotes a secret
absl::StatusOr<std::shared_ptr<const Document>> ReadDocument(const std::string& path);

struct Report {
  struct Change {
    std::string kind;  // "bucket", "policy", "group", "user" or "key"
    std::string name;
    bool created = false;               // otherwise updated
    std::vector<std::string> settings;  // of a bucket: those that are written
  };
  std::vector<Change> changes;
  size_t unchanged = 0;
  std::vector<std::string> warnings;  // "FILE:LINE: text"
};

// "2 created, 1 updated, 5 unchanged".
std::string Summary(const Report& report);

// Writes what differs, and deletes nothing. It needs no S3 endpoint, but a `client` that can store
// access keys: its cluster is up, and this process has the sealing key. Of `endpoint` it uses
// `encryption_key_file`. Several processes may apply the same document at once.
//   INVALID_ARGUMENT  as for ReadDocument, if the document conflicts with the store; nothing was changed
//   others            the cluster's; some changes may have been made, and another call completes them
absl::StatusOr<Report> Provision(const Document& document, client::Client& client,
                                 const s3::EndpointOptions& endpoint);

}  // namespace ballast::apply
