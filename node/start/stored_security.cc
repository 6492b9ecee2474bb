// SPDX-License-Identifier: Apache-2.0
#include "node/start/stored_security.h"

#include "common/base/status_macros.h"
#include "common/env/closed_marker.h"
#include "common/raft/member_folder.h"
#include "common/types/node_addresses.h"

namespace ballast::standalone {

absl::Status AdoptNamedSealingKey(security::SecurityStore& store) {
  const security::StoredSecurity stored = store.Get();
  if (!stored.sealing_key.empty() || stored.named_sealing_keys.empty()) return absl::OkStatus();
  if (stored.named_sealing_keys.size() > 1) {
    return absl::FailedPreconditionError(
        "the disks have several files security/sealing-ID.key and no security/sealing.key; copy "
        "the present key to that name. After a restore, it is the last one that 'ballast restore "
        "--dry-run' names");
  }
  return store.Update([&stored](security::StoredSecurity& next) {
    next.sealing_key = *stored.named_sealing_keys.begin();
  });
}

absl::StatusOr<bool> WasLeftOpen(FileSystem& fs, const std::string& controller_folder,
                                 const security::StoredSecurity& stored,
                                 const StoreOptions& options) {
  if (stored.mode >= v1::SECURITY_MODE_ENFORCED || IsMarkedClosed(fs, controller_folder)) {
    return false;
  }
  const auto identity = ReadMemberIdentity(fs, controller_folder);
  if (!identity.ok()) return false;  // the controller reports that
  if (!IsLoopbackAddress(identity->address())) return options.standing_secret.empty();
  if (!options.address.empty() && !IsLoopbackAddress(options.address)) {
    RETURN_IF_ERROR(MarkClosed(fs, controller_folder));
  }
  return false;
}

}  // namespace ballast::standalone
