// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "catalog/policy/grants.h"

// The actions that operations require and policies name. Pure.

namespace ballast::s3::iam {

struct Action {
  enum class Scope {
    kService,
    kBucket,
    kKey,     // the resource is an object's ARN; the bucket's owner and ACL decide
    kObject,  // the stored object's owner, ACL and tags decide
  };

  absl::string_view name;
  Scope scope;
  Permission permission = Permission::kNone;  // that grants it in an ACL
  absl::string_view for_version = "";         // replaces it if the request names a version

  bool reads() const;
  // The action that this one replaces if the request names a version; empty if there is none.
  absl::string_view without_version() const;
  // For an action that lets a client choose a modification time, the ordinary one that it
  // accompanies; otherwise empty.
  absl::string_view backdates() const;
};

absl::Span<const Action> Actions();
// Ignores case. Null if there is none.
const Action* FindAction(absl::string_view name, bool names_version = false);

// Whether a pattern such as "s3:Get*" matches an action of S3, implemented or not.
bool MatchesSomeAction(absl::string_view pattern);

// Whether this admin: action concerns one bucket. All others concern the whole store.
bool IsAdminActionOnBucket(absl::string_view name);

}  // namespace ballast::s3::iam
