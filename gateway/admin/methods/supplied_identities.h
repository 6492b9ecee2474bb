// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "gateway/admin/contract.h"
#include "gateway/s3/model/origins.h"
#include "protos/admin_identities.pb.h"

// Identities in the records of their origin. Pure.

namespace ballast::admin {

// Such as "user alice".
std::string OriginName(const api::Identities::Policy& policy);
std::string OriginName(const api::Identities::Group& group);
std::string OriginName(const api::Identities::User& user);
std::string OriginName(const api::Identities::Mapping& mapping);
std::string OriginName(const api::Identities::Key& key);

// Of the fields that an entry of api::Identities sets, and never empty. Each member of a group is a field,
// "members NAME". A default value has an empty digest.
s3::FieldDigests DigestFields(const Message& entry);
s3::Supplied DigestIdentities(const api::Identities& identities);

// Omits fields, so that an import leaves their stored values. A named policy loses its text.
void OmitFields(Message& entry,
                absl::FunctionRef<bool(const std::string& field, const std::string& digest)> omits);

api::OriginEntry OriginMessage(const std::string& name, const s3::FieldDigests& digests);
// As many as the limit of a request makes necessary.
std::vector<api::RecordOriginRequest> PlanOriginRequests(const std::string& source,
                                                         const s3::Supplied& changes);

// Moves each user's secret to an entry for the primary key.
void SplitPrimaryKeys(api::Identities& identities);

}  // namespace ballast::admin
