// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/check/remote_expiry.h"

#include <algorithm>
#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "common/env/clock.h"
#include "gateway/s3/model/lifecycle_rules.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/tags.h"

namespace ballast::replication {

absl::StatusOr<MayHaveExpired> ReadRemoteExpiry(RemoteLink& link, uint64_t since_unix_ms,
                                                bool presumes) {
  const auto reply =
      link.store().CallWithRetries(link.Request("").With("GET", {{"lifecycle", ""}}));
  const absl::Status& status = reply.status();
  if (absl::IsUnavailable(status) || absl::IsCancelled(status)) return status;
  const std::string text = reply.ok() ? reply->body : "";
  // MinIO's extensions remove versions of any age.
  const bool any_noncurrent = (presumes && !reply.ok() && !absl::IsNotFound(status)) ||
                              absl::StrContains(text, "NewerNoncurrent") ||
                              absl::StrContains(text, "DelMarkerExpiration") ||
                              absl::StrContains(text, "AllVersions");
  return MayHaveExpired([&link, since_unix_ms, any_noncurrent, rules = s3::ParseLifecycle(text)](
                            const v1::ObjectInfo& entry, bool is_current) {
    if (!is_current && any_noncurrent) return true;
    const std::string name = link.NameOf(entry.key());
    const s3::FilterFacts facts{s3::PlainSizeOf(entry), s3::MetadataOf(entry, s3::kTaggingName)};
    const uint64_t written_unix_ms = std::max<uint64_t>(entry.modified_unix_ms(), since_unix_ms);
    return absl::c_any_of(rules, [&](const s3::LifecycleRule& rule) {
      // The destination may have made it noncurrent earlier than the source did.
      return RealClock().WallNow() >= (is_current
                                           ? rule.ObjectExpiry(name, written_unix_ms, facts)
                                           : rule.NoncurrentExpiry(name, written_unix_ms, facts));
    });
  });
}

}  // namespace ballast::replication
