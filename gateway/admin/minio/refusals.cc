// SPDX-License-Identifier: Apache-2.0
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gateway/admin/minio/errors.h"
#include "gateway/admin/minio/routes.h"

namespace ballast::admin::minio {
namespace {

// By a part of the path; the first that matches.
constexpr std::pair<absl::string_view, absl::string_view> kRouteReplacements[] = {
    {"ldap", "use a current mc, or 'ballast ldap'"},
    {"idp/", "use 'ballast user list' and 'ballast key list'"},
    {"config-history", "keep the output of 'mc admin config export'"},
    {"healthinfo", "use 'ballast status --json'"},
    {"heal", "repair is automatic; see 'ballast status', 'ballast fsck' and 'ballast repair'"},
    {"bucket-metadata", "use 'ballast import', 'ballast apply' or 'ballast backup'"},
    {"tier", "there are no tiers; 'ballast replicate add' copies objects to another store"},
    {"job",
     "use 'ballast import' to copy, 'ballast bucket expiry' to expire, and "
     "'ballast encryption' to rotate keys"},
    {"site-replication", "use 'ballast replicate add --all'"},
    {"replication", "use 'ballast replicate status' and 'ballast replicate verify'"},
    {"bandwidth", "use 'ballast replicate status'"},
    {"pools", "use 'ballast disk drain' or 'ballast machine remove'"},
    {"rebalance", "use 'ballast rebalance'"},
    {"kms", "use 'mc admin kms key' of a current mc, or 'ballast encryption'"},
    {"update", "install the new release, and restart one node at a time"},
    {"inspect", "use 'ballast explain'"},
    {"lock", "requests take no locks; 'ballast trace' shows slow ones"},
    {"speedtest", "use an S3 benchmark such as warp"},
    {"profil", "use perf on the process, or 'ballast trace'"},
    {"metrics", "use 'ballast status', or the metrics for Prometheus"},
    {"storageinfo", "use 'mc admin info' or 'ballast disk list'"},
    {"temporary-account", "sessions are not stored; use 'aws sts get-caller-identity'"},
    {"revoke-tokens", "disable the key or the user, which ends their sessions"},
    {"", "'ballast --help' lists the administrative commands"},
};

}  // namespace

absl::Status RefuseRoute(absl::string_view path) {
  const auto* row = kRouteReplacements;
  while (!absl::StrContains(path, row->first)) ++row;
  return s3::MakeError(kUnknownRoute,
                       absl::StrCat("Ballast does not implement MinIO's '",
                                    path.substr(0, kQuotedNameBytesMax), "': ", row->second));
}

}  // namespace ballast::admin::minio
