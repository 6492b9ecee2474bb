// SPDX-License-Identifier: Apache-2.0

#include <map>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "catalog/documents/notification_rules.h"
#include "catalog/policy/pattern.h"
#include "catalog/protocol/errors.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/types/limits.h"
#include "common/types/objects/events.h"
#include "common/types/objects/key.h"
#include "s3/api/access/permissions.h"
#include "s3/api/handlers.h"
#include "s3/events/delivery_round.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kWatchPoll = absl::Milliseconds(100);
constexpr int kPollsPerKeepalive = 10;
constexpr absl::string_view kNoRecords = "{\"Records\":null}\n";

// Follows the change feeds of all groups.
class Watch {
 public:
  Watch(client::Client& client, const std::string& prefix) : client_(client) {
    request_.set_caller(MakeSeed());
    request_.mutable_watch()->set_prefix(prefix);
  }
  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;

  ~Watch() {
    request_.mutable_watch()->set_ends(true);
    for (const auto& [group, position] : positions_) Ask(group, /*tries=*/1).IgnoreError();
  }

  // The events since the previous call. Fails if some may have been missed.
  absl::StatusOr<std::vector<v1::Event>> Next() {
    ASSIGN_OR_RETURN(const auto groups, client_.metadata().routing().Groups());
    // A new group may have served shards already, and one that has left may have had last events.
    const auto is_followed = [this](GroupId group) { return positions_.contains(group); };
    if (!positions_.empty() &&
        (groups.size() != positions_.size() || !absl::c_all_of(groups, is_followed))) {
      return MakeError(kServiceUnavailable,
                       "events may have been missed: the master groups changed");
    }
    std::vector<v1::Event> events;
    for (const GroupId group : groups) {
      request_.mutable_watch()->clear_position();
      if (positions_.contains(group)) request_.mutable_watch()->set_position(positions_[group]);
      ASSIGN_OR_RETURN(const v1::FetchEventsResponse response, Ask(group, /*tries=*/4));
      if (!response.has_watch_position()) {
        return MakeError(kServiceUnavailable,
                         "events were missed: the leader changed, or the client is too slow");
      }
      positions_[group] = response.watch_position();
      events.insert(events.end(), response.events().begin(), response.events().end());
    }
    return events;
  }

 private:
  absl::StatusOr<v1::FetchEventsResponse> Ask(GroupId group, int tries) {
    return client_.metadata().Ask<v1::FetchEventsResponse>(
        client::Target(group), request_,
        {nullptr, client::RetryLimits{.total = absl::Seconds(2), .tries_max = tries}});
  }

  client::Client& client_;
  v1::FetchEventsRequest request_;
  std::map<GroupId, uint64_t> positions_;
};

// Rights can depend on an object's ACL and tags, which are known only while it is current.
bool MayReadCreated(Call& call, ObjectTarget target, const v1::Event& event) {
  if (!iam::DependsOnObject(call.principal, *iam::FindAction("s3:GetObject"),
                            *target.bucket.access))
    return true;
  const absl::StatusOr<v1::ObjectInfo> object = call.client.Stat(event.key());
  if (!object.ok() || object->generation() != event.generation()) return false;
  target.object = &*object;
  return Authorize(call, "s3:GetObject", target).ok();
}

// The line for an event, with no more than the caller may list and read. Empty if that is nothing.
std::string EventLine(Call& call, const v1::Event& event) {
  const std::string name(BucketOfKey(event.key()));
  if (name.empty() || IsReservedKey(event.key())) return "";
  const std::string key = event.key().substr(name.size() + 1);
  if (!absl::StartsWith(key, call.arguments.Text(param::kPrefix)) ||
      !absl::EndsWith(key, call.arguments.Text(param::kSuffix))) {
    return "";
  }
  const absl::StatusOr<Bucket> bucket = call.buckets.Find(name);
  if (!bucket.ok() || !Authorize(call, "s3:ListenBucketNotification", {*bucket, ""}).ok() ||
      !AuthorizeListing(call, {*bucket, key}).ok()) {
    return "";
  }
  if (event.generation() != 0 && !MayReadCreated(call, {*bucket, key}, event))
    return EventBodyWithoutMetadata(event, call.options.region) + "\n";
  return EventBody(event, call.options.region, /*aws_format=*/false) + "\n";
}

// The lines of these events, under the rights that the caller has now.
absl::StatusOr<std::string> EventLines(const Call& call, uint32_t types,
                                       const std::vector<v1::Event>& events) {
  const absl::Time now = RealClock().WallNow();
  ASSIGN_OR_RETURN(const iam::Principal principal,
                   call.rights.Identify(call.caller.access_key_id, call.caller.session_token, now));
  Bucket bucket = call.bucket;
  if (!call.name.bucket.empty()) {
    ASSIGN_OR_RETURN(bucket, call.buckets.Find(call.name.bucket));
  }
  const iam::RequestBudget of_batch;
  Call current = call.Renewed(principal, bucket, static_cast<uint64_t>(absl::ToUnixMillis(now)));
  RETURN_IF_ERROR(AuthorizeOperation(current, /*per_entry=*/false));
  std::string lines;
  for (const v1::Event& event : events) {
    if ((types & EventBit(event.type())) != 0) lines += EventLine(current, event);
  }
  return lines;
}

}  // namespace

absl::Status ListenForEvents(Call& call) {
  uint32_t types = 0;
  for (const absl::string_view name : absl::StrSplit(call.arguments.Text(param::kEvents), ','))
    types |= EventTypesNamed(name) & kChangeEventTypes;
  if (types == 0) {
    return MakeError(kInvalidArgument,
                     "'events' must name some of s3:ObjectCreated:*, s3:ObjectRemoved:* and "
                     "s3:LifecycleExpiration:*");
  }
  if (call.arguments.Text(param::kPrefix).size() > kKeyBytesMax)
    return MakeError(kInvalidArgument, "the prefix is longer than any key");
  Watch watch(call.client,
              call.name.bucket.empty()
                  ? ""
                  : absl::StrCat(call.name.bucket, "/", call.arguments.Text(param::kPrefix)));
  Response& response = call.response;
  for (int polls = 0;; ++polls) {
    ASSIGN_OR_RETURN(const std::vector<v1::Event> events, watch.Next());
    ASSIGN_OR_RETURN(const std::string lines, EventLines(call, types, events));
    if (!response.begun()) {
      response.AddHeader("Content-Type", "application/x-ndjson");
      response.AddHeader("Cache-Control", "no-store");
      response.AddHeader("X-Accel-Buffering", "no");  // for nginx
      RETURN_IF_ERROR(response.BeginUnsized(200));
      response.MarkInterruptible();
    }
    const bool keeps_alive = lines.empty() && polls % kPollsPerKeepalive == 0;
    if (!response.Write(keeps_alive ? kNoRecords : lines).ok()) return absl::OkStatus();
    if (events.empty()) client::Cancellation().WaitFor(kWatchPoll);
  }
}

}  // namespace ballast::s3
