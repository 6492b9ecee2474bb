// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/replaced_store.h"

#include <atomic>
#include <nlohmann/json.hpp>
#include <set>
#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "client/admin/records.h"
#include "client/admin/write_fence.h"
#include "client/client.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "gateway/s3/model/standby_role.h"

namespace ballast::s3 {
namespace {

// By cluster id, because a process can serve several stores.
class ReplacedStores {
 public:
  void Set(client::Client& client, bool is_replaced) {
    const std::string id = client.cluster().cluster_id();
    const absl::MutexLock lock(&mu_);
    ids_.erase(id);
    if (is_replaced) ids_.insert(id);
    has_any_ = !ids_.empty();
  }
  bool Contains(client::Client& client) {
    if (!has_any_) return false;
    const std::string id = client.cluster().cluster_id();
    const absl::MutexLock lock(&mu_);
    return ids_.contains(id);
  }

 private:
  std::atomic<bool> has_any_ = false;
  absl::Mutex mu_;
  std::set<std::string> ids_ ABSL_GUARDED_BY(mu_);
};

ReplacedStores& KnownReplacedStores() {
  static auto& stores = *new ReplacedStores();
  return stores;
}

}  // namespace

absl::Status RefreshReplaced(client::Client& client, client::Cancellation* cancel) {
  const auto record = client::Records(client, kStandbyDirectory).Read(kRoleRecord, cancel);
  if (!absl::IsNotFound(record.status())) RETURN_IF_ERROR(record.status());
  nlohmann::json role = nlohmann::json::parse(record.ok() ? record->text : "", nullptr, false);
  KnownReplacedStores().Set(client, role.is_object() && role["phase"] == "PHASE_REPLACED");
  return absl::OkStatus();
}

absl::Status CheckNotReplaced(client::Client& client, absl::string_view bucket) {
  if (!KnownReplacedStores().Contains(client)) return absl::OkStatus();
  RETURN_IF_ERROR(RefreshReplaced(client, nullptr));
  if (!KnownReplacedStores().Contains(client)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const v1::WriteFence fence, client::ReadWriteFence(client));
  if (absl::c_linear_search(fence.open_buckets(), bucket)) return absl::OkStatus();
  return MakeError(v1::REASON_STORE_MOVED,
                   absl::StrCat("the copy of this store has taken over; use ",
                                fence.other_store().empty() ? "that" : fence.other_store()));
}

}  // namespace ballast::s3
