// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/veeam.h"

#include <algorithm>

#include "client/admin/capacity.h"
#include "client/admin/redundancy.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "gateway/s3/api/permissions.h"
#include "gateway/s3/api/replicas.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

constexpr char kVeeamSystem[] = ".system-d26a9498-cb7c-4a87-a44a-8ae204f5ba6c/system.xml";
constexpr char kVeeamCapacity[] = ".system-d26a9498-cb7c-4a87-a44a-8ae204f5ba6c/capacity.xml";

void AddVeeamSystem(pugi::xml_node root) {
  AddText(root, "ProtocolVersion", "\"1.0\"");
  AddText(root, "ModelName", "\"Ballast\"");
  const pugi::xml_node capabilities = root.append_child("ProtocolCapabilities");
  AddText(capabilities, "CapacityInfo", "true");
  AddText(capabilities, "UploadSessions", "false");
  AddText(capabilities, "IAMSTS", "false");
}

absl::Status AddVeeamCapacity(Call& call, pugi::xml_node root) {
  ASSIGN_OR_RETURN(const auto usage, client::Versions(call.client).Usage({call.bucket.name}));
  ASSIGN_OR_RETURN(const client::ClusterStatus status, call.client.Status());
  const v1::Capacity space =
      client::MeasureCapacity(status, client::GetMaintenance(call.client, status, nullptr));
  if (!space.has_usable_bytes()) return absl::UnavailableError("the free space is not known yet");
  const uint64_t used = UsedBytes(usage.front());
  uint64_t capacity = used + space.usable_bytes();
  if (call.bucket.quota_bytes != 0) capacity = std::min(capacity, call.bucket.quota_bytes);
  AddNumber(root, "Capacity", capacity);
  AddNumber(root, "Available", capacity - std::min(capacity, used));
  AddNumber(root, "Used", used);
  return absl::OkStatus();
}

}  // namespace

bool AsksForVeeamFile(const Call& call) {
  return (call.name.key == kVeeamSystem || call.name.key == kVeeamCapacity) &&
         !call.caller.anonymous() && !call.version_id().has_value() &&
         call.bucket.through == nullptr && !call.arguments.Has(param::kPeer) &&
         AuthorizeListing(call, {call.bucket, call.name.key}).ok();
}

absl::StatusOr<std::string> VeeamFile(Call& call) {
  pugi::xml_document document;
  if (call.name.key == kVeeamSystem) {
    AddVeeamSystem(document.append_child("SystemInfo"));
  } else {
    RETURN_IF_ERROR(AddVeeamCapacity(call, document.append_child("CapacityInfo")));
  }
  return ToText(document);
}

}  // namespace ballast::s3
