// SPDX-License-Identifier: Apache-2.0
#include "admin/switchover/link.h"

#include <memory>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "admin/message_json.h"
#include "admin/methods/replication/destinations.h"
#include "admin/standby/entries.h"
#include "admin/standby/transfer.h"
#include "catalog/buckets/replication_store.h"
#include "catalog/identity/access_keys.h"
#include "catalog/protocol/errors.h"
#include "client/master/cache_age.h"
#include "client/master/writer_scope.h"
#include "common/base/uuid.h"
#include "common/types/objects/history.h"
#include "common/types/objects/write_fence.h"
#include "replication/delivery/replicator.h"
#include "replication/remote_link.h"
#include "replication/source_reports.h"

namespace ballast::admin::switchover {
namespace {

constexpr char kLinkEntries[] = "s3/standby/entries/key";

std::string LinkPolicy(bool permanent_deletes) {
  return absl::StrCat(
      R"({"Statement":[{"Effect":"Allow","Resource":"*","Action":["s3:CreateBucket",)"
      R"("s3:ListAllMyBuckets","s3:ListBucket*","s3:ListMultipartUploadParts","s3:Get*",)"
      R"("s3:PutBucketVersioning","s3:PutBucketObjectLockConfiguration","s3:PutObject*",)"
      R"("s3:DeleteObject","s3:DeleteObjectTagging","s3:DeleteObjectVersionTagging",)"
      R"("s3:AbortMultipartUpload","s3:ReplicateObject","s3:ReplicateDelete",)"
      R"("admin:ReceiveSettings"]},{"Effect":")",
      permanent_deletes ? "Allow" : "Deny",
      R"(","Resource":"*","Action":"s3:DeleteObjectVersion"}]})");
}

absl::Status UnlessMissing(const absl::Status& status) {
  return absl::IsNotFound(status) || s3::ErrorOf(status).name == s3::kNoSuchBucket.name
             ? absl::OkStatus()
             : status;
}

absl::Status CheckOnlySource(Call& call, const std::string& peer) {
  api::ReplicationStatus status;
  RETURN_IF_ERROR(s3::AddCopySources(call.client, status, &call.cancel));
  for (const auto& source : status.sources()) {
    if (!source.bucket().empty() || source.cluster_id() == peer) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("it is also the copy of ", source.cluster_id(),
                     ", whose keys a promotion would enable; if you accept that, remove that "
                     "store's rule, and run 'ballast replicate forget' at the copy"));
  }
  return absl::OkStatus();
}

absl::Status CheckReaches(Call& call, s3::Destination destination, const StepRequest& request) {
  destination.name = "--url";  // for errors: the user has not added this destination
  Peer peer(destination, call.cancel);
  absl::StatusOr<api::SwitchState> state = peer.State(/*brief=*/true);
  if (absl::IsUnauthenticated(state.status())) {
    if (request.dry_run() && !request.url().empty())
      return absl::OkStatus();  // there is no key yet
    client::CacheAge::AwaitExpiry();
    state = peer.State(/*brief=*/true);
  }
  if (state.ok() && state->cluster_id() == request.peer()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "it cannot reach this store at ", destination.url, " (see --url and --ca-file): ",
      state.ok() ? "another store responds" : state.status().message()));
}

constexpr size_t kPeerLineBytesMax = MiB(32);
constexpr absl::Duration kStateSilenceMax = absl::Seconds(30);

absl::Status CannotSwitch() {
  return absl::UnimplementedError("it is not a Ballast, or runs a release that cannot switch");
}

// Returns whether it was the last line.
absl::StatusOr<bool> ReadPeerLine(const Method& method, absl::string_view line, Emit emit) {
  const nlohmann::json json = ParseJson(line).value_or(nullptr);
  api::Error error;
  if (json.contains("error") && FromJson(json["error"], UnknownFields::kIgnore, error).ok()) {
    const absl::Status status = FromError(error);
    return status.ok() || absl::IsUnimplemented(status) ? CannotSwitch() : status;
  }
  if (method.streams() && json.contains("done")) return true;
  const std::unique_ptr<Message> response = method.NewResponse();
  if (!json.contains(method.streams() ? "result"
                                      : std::string(response->GetDescriptor()->field(0)->name())) ||
      !FromJson(method.streams() ? json["result"] : json, UnknownFields::kIgnore, *response).ok()) {
    return CannotSwitch();
  }
  RETURN_IF_ERROR(emit(*response));
  return !method.streams();
}

}  // namespace

absl::StatusOr<std::string> IssueLinkKey(Call& call, const std::string& peer,
                                         bool permanent_deletes) {
  const client::WriterScope scope(v1::WRITER_STORE);
  client::AccessKey wanted;
  wanted.id = LinkName(peer);
  wanted.policy = LinkPolicy(permanent_deletes);
  wanted.description = "Replication to this store after a switch";
  const std::string local = standby::EncodeEntry({.state = standby::Entry::State::kLocal}).dump();
  RETURN_IF_ERROR(
      client::Records(call.client, kLinkEntries).Store(wanted.id, local, std::nullopt).status());
  client::AccessKeys keys(call.client);
  absl::StatusOr<client::AccessKey> key = keys.Get(wanted.id);
  if (key.ok() && key->user.empty() && key->policy == wanted.policy && !key->disabled)
    return key->secret;
  RETURN_IF_ERROR(key.ok() ? keys.Remove(wanted.id) : UnlessMissing(key.status()));
  ASSIGN_OR_RETURN(const client::AccessKey created, keys.Create(wanted));
  return created.secret;
}

absl::Status RemoveLinkKey(Call& call, const std::string& peer) {
  const client::WriterScope scope(v1::WRITER_STORE);
  RETURN_IF_ERROR(UnlessMissing(client::AccessKeys(call.client).Remove(LinkName(peer))));
  return UnlessMissing(client::Records(call.client, kLinkEntries).Remove(LinkName(peer)));
}

absl::Status Connect(Call& call, const StepRequest& request, Record& record) {
  RETURN_IF_ERROR(CheckOnlySource(call, request.peer()));
  if (request.url().empty()) {
    ASSIGN_OR_RETURN(const s3::Destination known, OpenDestination(call, record.destination()));
    return CheckReaches(call, known, request);
  }
  RETURN_IF_ERROR(s3::importer::CheckStoreUrl("--url", request.url()));
  s3::Destinations destinations(call.client);
  const std::string name = LinkName(request.peer());
  const absl::StatusOr<s3::Destination> before = destinations.Open(name);
  RETURN_IF_ERROR(UnlessMissing(before.status()));
  s3::Destination destination = before.value_or(s3::Destination{.name = name});
  destination.url = request.url();
  destination.certificates = request.authorities();
  destination.key_id = request.dry_run() ? "switch-dry-run" : LinkName(call.cluster_id());
  destination.secret = request.dry_run() ? destination.key_id : request.secret_access_key();
  destination.allow_plaintext |= request.allow_plaintext();
  if (!standby::KeepsSecrets(destination)) {
    return absl::FailedPreconditionError(
        "--url must use HTTPS, unless the destination has --allow-plaintext");
  }
  RETURN_IF_ERROR(CheckReaches(call, destination, request));
  if (request.dry_run()) return absl::OkStatus();
  if (record.destination() != name) record.clear_rule();
  record.set_destination(name);
  return before.ok() && *before == destination ? absl::OkStatus() : destinations.Store(destination);
}

absl::Status Disconnect(Call& call, Record& record) {
  if (record.destination() != LinkName(record.peer())) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto rule, ReadRule(call, record.destination()));
  if (rule.has_value()) return absl::OkStatus();
  api::RemoveDestinationRequest request;
  request.set_name(record.destination());
  const absl::Status status = CallHere<api::RemoveDestinationResponse>(call, request).status();
  if (!absl::IsFailedPrecondition(status)) RETURN_IF_ERROR(UnlessMissing(status));
  record.clear_destination();
  record.clear_rule();
  return absl::OkStatus();
}

absl::Status StartRule(Session& session, const api::SwitchRule& rule) {
  client::Client& client = session.call.client;
  const std::string& destination = session.record.destination();
  s3::Buckets buckets(client);
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> all, buckets.List());
  for (const s3::Bucket& bucket : all) {
    if (absl::c_linear_search(rule.excluded_buckets(), bucket.name)) continue;
    RETURN_IF_ERROR(session.lease.Renew());
    RETURN_IF_ERROR(
        s3::BucketClaims(client, destination).Grant(bucket, /*replaces=*/true).status());
  }
  s3::StoreRule added{destination, rule.permanent_deletes(), rule.only_new(), MakeSeed()};
  added.excluded.insert_range(rule.excluded_buckets());
  RETURN_IF_ERROR(s3::SetStoreRule(client, buckets, added));
  replication::WakeReplicators();
  return absl::OkStatus();
}

absl::Status StopRule(Session& session) {
  client::Client& client = session.call.client;
  const std::string& destination = session.record.destination();
  ASSIGN_OR_RETURN(const auto rule, ReadRule(session.call, destination));
  if (rule.has_value()) {
    *session.record.mutable_rule() = *rule;
    RETURN_IF_ERROR(session.Save());
    RETURN_IF_ERROR(s3::ChangeStoreRules(client, [&](std::vector<s3::StoreRule>& rules) {
      std::erase_if(rules, [&](const auto& one) { return one.destination == destination; });
      return absl::OkStatus();
    }));
  }
  s3::Buckets buckets(client);
  return s3::EnforceStoreRules(client, buckets);
}

Peer::Peer(const s3::Destination& destination, const client::Cancellation& cancel)
    : store_(s3::StoreOptionsOf(destination), /*retries=*/0, cancel) {}

absl::StatusOr<api::SwitchState> Peer::State(bool brief) {
  api::GetSwitchStateRequest request;
  request.set_brief(brief);
  api::SwitchState state;
  RETURN_IF_ERROR(Invoke(request, [&state](const Message& response) {
    state.CopyFrom(response);
    return absl::OkStatus();
  }));
  return state;
}

absl::Status Peer::Run(const StepRequest& request, Report report) {
  return Invoke(request, [report](const Message& response) {
    return report(static_cast<const api::SwitchProgress&>(response));
  });
}

absl::Status Peer::Send(const api::ReceiveSettingsRequest& request) {
  return Invoke(request, [](const Message&) { return absl::OkStatus(); });
}

absl::Status Peer::Invoke(const Message& request, Emit emit) {
  const Method method = Method::Of(request);
  s3::importer::StoreRequest http = standby::AdminRequest(request);
  if (!method.streams()) http.silence_max = kStateSilenceMax;
  ASSIGN_OR_RETURN(const std::unique_ptr<s3::importer::HttpResponse> reply, store_.Send(http));
  const std::string type = s3::importer::HeaderOf(reply->headers(), "content-type");
  if (type != "application/json" && type != "application/x-ndjson") {
    const absl::Status refusal = s3::importer::RefusalOf("it", reply->status(), "");
    return absl::IsUnavailable(refusal) ? refusal : CannotSwitch();
  }
  for (std::string text; text.size() <= kPeerLineBytesMax;) {
    ASSIGN_OR_RETURN(const absl::string_view piece, reply->Read());
    if (piece.empty()) break;
    absl::StrAppend(&text, piece);
    for (size_t end = text.find('\n'); end != std::string::npos; end = text.find('\n')) {
      ASSIGN_OR_RETURN(const bool last, ReadPeerLine(method, text.substr(0, end), emit));
      if (last) return absl::OkStatus();
      text.erase(0, end + 1);
    }
  }
  return absl::UnavailableError("its response is incomplete");
}

}  // namespace ballast::admin::switchover
