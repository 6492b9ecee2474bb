// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "gateway/admin/contract.h"
#include "gateway/admin/methods/identity_plan.h"
#include "gateway/admin/standby/entries.h"
#include "protos/admin_standby.pb.h"

namespace ballast::admin::standby {

// Divides all that a source sends into requests that cover every name. Pure. `buckets` are ordered by name and pass
// CheckSettings. The users of OpenID providers and their keys are not sent. No request covers the names in `skipped`,
// so the destination keeps what it has of them.
std::vector<api::ReceiveSettingsRequest> PlanPages(const std::string& source,
                                                   const StoredIdentities& stored,
                                                   const std::vector<api::BucketSettings>& buckets,
                                                   std::set<EntryName> skipped = {});

// Names them as left out. A demoted store keeps an unrestricted key that is merely absent, because the
// sender may never have had it.
void AddRemovedKeys(const std::vector<std::string>& ids,
                    std::vector<api::ReceiveSettingsRequest>& pages);

}  // namespace ballast::admin::standby
