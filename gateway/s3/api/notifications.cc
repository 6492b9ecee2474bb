// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/notifications.h"

#include <set>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/events.h"
#include "gateway/s3/api/edited_state.h"
#include "gateway/s3/api/request_context.h"
#include "gateway/s3/model/broker_targets.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/event_targets.h"
#include "gateway/s3/model/notification_rules.h"
#include "gateway/s3/model/webhooks.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

absl::Status CheckWebhooksExist(client::Client& client, const v1::Notifications& notifications) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, Webhooks(client).Names());
  for (const v1::Subscription& subscription : notifications.subscriptions()) {
    if (!IsBrokerTarget(subscription.target()) &&
        !absl::c_linear_search(names, subscription.target())) {
      return MakeError(kInvalidArgument,
                       absl::StrCat("there is no webhook '", subscription.target(),
                                    "'; the operator adds one with 'ballast webhook add' or "
                                    "'mc admin config set ALIAS notify_webhook:NAME'"));
    }
  }
  return absl::OkStatus();
}

// A broker that the bucket already names need not exist, so that its other rules can still be changed.
absl::Status CheckBrokersExist(Call& call, const v1::Notifications& notifications) {
  ASSIGN_OR_RETURN(const Bucket bucket, call.buckets.FindCurrent(call.name.bucket));
  const v1::Notifications present =
      LoadNotifications(bucket.notification, kAllEventTypes).value_or(v1::Notifications());
  std::set<std::string> added;
  for (const v1::Subscription& one : notifications.subscriptions()) {
    if (IsBrokerTarget(one.target())) added.insert(one.target());
  }
  for (const v1::Subscription& one : present.subscriptions()) added.erase(one.target());
  if (added.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const config::Stored stored, config::Read(call.client));
  const config::Settings entries = BrokerEntriesOf(stored);
  for (const std::string& target : added) {
    const std::string entry = EntryOfEventTarget(target);
    if (entries.contains(entry)) continue;
    return MakeError(
        kInvalidArgument,
        absl::StrCat("there is no ", DescribeEventTarget(target),
                     "; the operator adds one with 'mc admin config set ALIAS ", entry, "'"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status GetBucketNotification(Call& call) {
  // Clients add a rule by reading and storing the whole document, so the cached one will not do.
  ASSIGN_OR_RETURN(const Bucket bucket, call.buckets.SettleRules(call.bucket.name));
  if (!bucket.notification.empty()) return SendXml(call, bucket.notification);
  pugi::xml_document document;
  AddRoot(document, "NotificationConfiguration");
  return SendXml(call, ToText(document));
}

absl::Status PutBucketNotification(Call& call) {
  pugi::xml_document document;
  ASSIGN_OR_RETURN(const std::string text, ReadXml(call, document, "NotificationConfiguration"));
  ASSIGN_OR_RETURN(const v1::Notifications notifications, ParseNotifications(text));
  if (notifications.subscriptions().empty()) {
    ASSIGN_OR_RETURN(const Bucket current, call.buckets.FindCurrent(call.name.bucket));
    if (current.notification.empty()) return call.response.Send(200);
  } else {
    RETURN_IF_ERROR(CheckWebhooksExist(call.client, notifications));
    if (NamesBrokers(text)) RETURN_IF_ERROR(CheckBrokersExist(call, notifications));
  }
  RETURN_IF_ERROR(call.buckets.ChangeRules(call.name.bucket, [&](Bucket& bucket) {
    RETURN_IF_ERROR(CheckEdited(call, bucket));
    bucket.notification = text;
    return absl::OkStatus();
  }));
  return call.response.Send(200);
}

void AddEventOrigin(const Call& call, std::optional<v1::NewVersion>& version, v1::EventType type) {
  // The cached bucket may lack a new configuration, so the type is sent in any case.
  const bool notifies = !call.bucket.notification.empty();
  if (!notifies && type == v1::EVENT_TYPE_UNSPECIFIED) return;
  if (!version.has_value()) version.emplace();
  v1::EventOrigin& origin = *version->mutable_origin();
  origin.set_type(type);
  if (!notifies) return;
  origin.set_principal(call.caller.access_key_id);
  origin.set_source_address(std::string(SourceAddressOf(call.received)));
  origin.set_request_id(std::string(call.response.FindHeader("x-amz-request-id")));
}

}  // namespace ballast::s3
