// SPDX-License-Identifier: Apache-2.0
#include "client/public/client.h"

#include <future>
#include <set>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "client/admin/disk_states.h"
#include "client/admin/member_status.h"
#include "client/client_state.h"
#include "client/object/forks.h"
#include "client/object/object_lister.h"
#include "client/object/object_reader.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"
#include "common/rpc/peers/controller_route.h"
#include "common/rpc/peers/patience.h"
#include "common/types/error.h"
#include "common/types/objects/encryption_names.h"

namespace ballast::client {
namespace {

// How long a status waits for a leader: enough for an election. A cluster that is not well is to be
// shown, not waited for.
absl::Duration StatusWait() { return AdaptedTimeout(absl::Seconds(2)); }

// The role client may not list the nodes: a status does without.
void AskNodesAndSecurity(ShardctlClient& controller, ClusterStatus& status) {
  if (const auto facts = controller.GetCluster(StatusWait()); facts.ok()) {
    status.accepts_anyone = facts->accepts_anyone();
    if (v1::SecurityMode_IsValid(static_cast<int>(facts->security_mode()))) {
      status.security_mode = static_cast<v1::SecurityMode>(facts->security_mode());
    }
  }
  const auto listed = controller.Call<v1::ListNodesResponse>(v1::ListNodesRequest(), StatusWait());
  if (listed.ok()) {
    status.nodes.assign(listed->nodes().begin(), listed->nodes().end());
    std::set<std::string> revoked;
    for (const v1::Principal& principal : listed->principals()) {
      if (principal.revoked()) revoked.insert(principal.id());
    }
    for (const v1::Node& node : status.nodes) {
      if (revoked.contains(node.principal_id())) status.locked_out_nodes.insert(node.node_id());
    }
  }
}

// If no controller responds, a given address may be another name of a known one.
void DropAliases(const std::string& cluster_id, std::vector<ControllerStatus>& controllers) {
  const std::vector<std::string> known = KnownControllers(cluster_id);
  const auto responds = [](const ControllerStatus& one) { return one.status.ok(); };
  if (known.size() < 2 || absl::c_any_of(controllers, responds)) return;
  std::erase_if(controllers, [&](const ControllerStatus& one) {
    return !absl::c_linear_search(known, one.address);
  });
}

// So that machines have their names also when most of them are down.
void AskNodesWithoutLeader(MasterApi& api, ClusterStatus& status, Cancellation* cancel) {
  v1::ListNodesRequest request;
  request.set_stale_ok(true);
  for (const ControllerStatus& controller : status.controllers) {
    v1::ListNodesResponse listed;
    if (controller.status.ok() && api.Run(controller.address, CallContext{StatusWait(), cancel},
                                          MakeCall<v1::ListNodesRequest>(request, &listed))
                                      .ok()) {
      status.nodes.assign(listed.nodes().begin(), listed.nodes().end());
      return;
    }
  }
}

v1::BatchRequest::Operation ToProto(const BatchOperation& operation) {
  v1::BatchRequest::Operation proto;
  switch (operation.kind) {
    case BatchOperation::Kind::kPut: {
      v1::PutInlineRequest& put = *proto.mutable_put_inline();
      put.set_key(operation.key);
      put.set_value(operation.value);
      put.set_crc32c(ComputeCrc32c(operation.value).value);
      AddPrecondition(operation, put);
      break;
    }
    case BatchOperation::Kind::kDelete: {
      v1::DeleteObjectRequest& removal = *proto.mutable_delete_object();
      removal.set_key(operation.key);
      removal.set_no_grace(operation.no_grace);
      AddPrecondition(operation, removal);
      break;
    }
    case BatchOperation::Kind::kGet:
      proto.mutable_get_object()->set_key(operation.key);
      break;
  }
  return proto;
}

absl::StatusOr<BatchResult> FromOutcome(const v1::BatchResponse::Outcome& outcome) {
  BatchResult result;
  switch (outcome.reply_case()) {
    case v1::BatchResponse::Outcome::kPutInline:
      result.generation = outcome.put_inline().generation();
      return result;
    case v1::BatchResponse::Outcome::kDeleteObject:
      result.generation = outcome.delete_object().generation();
      return result;
    case v1::BatchResponse::Outcome::kGetObject: {
      const v1::GetObjectResponse& get = outcome.get_object();
      result.generation = get.object().generation();
      result.is_inline = get.object().is_inline();
      if (result.is_inline && ComputeCrc32c(get.inline_data()).value != get.object().crc32c()) {
        return MakeError(v1::REASON_CHECKSUM_MISMATCH, "the value does not have its checksum");
      }
      result.value = get.inline_data();
      return result;
    }
    default:
      return absl::InternalError("the master's answer holds nothing");
  }
}

absl::Status RefuseCiphertext(const v1::ObjectInfo& object) {
  const bool encrypted = absl::c_any_of(object.metadata(), [](const v1::UserMetadata& entry) {
    return entry.name() == kEncryptionEntry && !entry.value().empty();
  });
  return encrypted ? MakeError(v1::REASON_OBJECT_ENCRYPTED, kObjectEncryptedText)
                   : absl::OkStatus();
}

// What the registry would say of these servers, as far as masters know it.
v1::Registry RegistryOf(const auto& servers) {
  v1::Registry registry;
  for (const v1::ServerStatus& status : servers) {
    v1::RegisteredServer& server = *registry.add_servers();
    server.set_server_id(status.server_id());
    server.set_server_index(status.server_index());
    server.set_address(status.address());
    server.set_zone(status.zone());
    server.set_state(static_cast<v1::ServerState>(status.admin_state()));
    server.set_boot_epoch(status.boot_epoch());
    server.set_name(status.name());
    server.set_no_placement(status.no_placement());
  }
  return registry;
}

}  // namespace

Client::Client(std::unique_ptr<State> state) : state_(std::move(state)) {}

Client::~Client() { state_->metadata.CloseSessions(); }

absl::StatusOr<PutResult> Client::Put(const std::string& key, Source& source,
                                      const PutOptions& put) {
  return state_->writer.Put(key, source, put, state_->inline_bytes);
}

absl::StatusOr<GetResult> Client::Get(const std::string& key, Sink& sink, const GetOptions& get) {
  if (state_->options.decrypts) return state_->reader.Get(key, sink, get);
  GetOptions plain = get;
  plain.choose_range = [&get](const v1::ObjectInfo& object) -> absl::StatusOr<ByteRange> {
    RETURN_IF_ERROR(RefuseCiphertext(object));
    if (get.choose_range) return get.choose_range(object);
    return ByteRange{get.offset_bytes, get.length_bytes};
  };
  return state_->reader.Get(key, sink, plain);
}

absl::StatusOr<CopyResult> Client::Copy(const std::string& source, const std::string& target,
                                        const CopyOptions& copy) {
  ObjectCopier copier(state_->metadata, state_->reader, state_->writer);
  return copier.Copy(source, target, copy, state_->inline_bytes);
}

absl::StatusOr<std::unique_ptr<Source>> Client::OpenSource(const v1::ObjectInfo& object,
                                                           ByteRange range, Cancellation* cancel) {
  if (!state_->options.decrypts) RETURN_IF_ERROR(RefuseCiphertext(object));
  return state_->reader.OpenSource(object, range, cancel);
}

absl::StatusOr<v1::ObjectInfo> Client::Stat(const std::string& key, Cancellation* cancel) {
  ASSIGN_OR_RETURN(auto response, state_->metadata.Stat(key, CallControl{cancel, {}}));
  return std::move(*response.mutable_object());
}

absl::StatusOr<uint64_t> Client::Delete(const std::string& key, const DeleteOptions& options) {
  v1::DeleteObjectRequest request;
  request.set_key(key);
  AddPrecondition(options, request);
  ASSIGN_OR_RETURN(const auto response, MutateGuarded<v1::DeleteObjectResponse>(
                                            state_->metadata, options.guard, std::move(request),
                                            CallControl{options.cancel, {}}));
  return response.generation();
}

absl::Status Client::UpdateMetadata(const std::string& key, const MetadataUpdate& update) {
  v1::UpdateMetadataRequest request;
  request.set_key(key);
  AddPrecondition(update, request);
  request.mutable_remove_prefixes()->Assign(update.remove_prefixes.begin(),
                                            update.remove_prefixes.end());
  AddMetadata(update.metadata, request);
  request.set_touch(update.touch);
  return ChangeInPlace<v1::UpdateMetadataResponse>(*this, std::move(request), update.cancel)
      .status();
}

absl::Status Client::SetReplication(const std::string& key, uint32_t wanted_replicas,
                                    Cancellation* cancel) {
  v1::SetReplicationRequest request;
  request.set_key(key);
  request.set_wanted_replicas(wanted_replicas);
  return state_->metadata
      .Mutate<v1::SetReplicationResponse>(std::move(request), CallControl{cancel, {}})
      .status();
}

std::vector<MoveOutcome> Client::MoveReplicas(std::vector<v1::MoveReplicasRequest::Move> moves,
                                              absl::Duration call_timeout, Cancellation* cancel) {
  return state_->metadata.MoveReplicas(std::move(moves), call_timeout, CallControl{cancel, {}});
}

Uploads& Client::uploads() { return state_->uploads; }

MaintenanceClient& Client::maintenance() { return state_->maintenance; }

absl::StatusOr<v1::CheckBalanceResponse> Client::CheckBalance(Cancellation* cancel) {
  return state_->metadata.AskAnyGroup<v1::CheckBalanceResponse>(v1::CheckBalanceRequest(),
                                                                CallControl{cancel, {}});
}

ObjectLister Client::Lister(const ListOptions& options) {
  return ObjectLister(state_->metadata, options.prefix, options.start_after, options.delimiter,
                      CallControl{options.cancel, {}}, options.as_of);
}

absl::StatusOr<ListResult> Client::List(const ListOptions& options) {
  if (options.limit == 0) {
    return InvalidArgument("limit must be at least 1");
  }
  ObjectLister lister = Lister(options);
  ListResult result;
  ASSIGN_OR_RETURN(result.objects, lister.Next(options.limit));
  result.more = lister.MayHaveMore();
  return result;
}

std::vector<absl::StatusOr<BatchResult>> Client::Batch(
    const std::vector<BatchOperation>& operations, Cancellation* cancel) {
  std::vector<v1::BatchRequest::Operation> protos;
  protos.reserve(operations.size());
  for (const BatchOperation& operation : operations) {
    protos.push_back(ToProto(operation));
  }
  std::vector<absl::StatusOr<BatchResult>> results;
  results.reserve(operations.size());
  for (auto& outcome : state_->metadata.Batch(std::move(protos), CallControl{cancel, {}})) {
    results.push_back(outcome.ok() ? FromOutcome(*outcome) : outcome.status());
  }
  return results;
}

std::vector<MemberStatus> Client::AskGroup(const v1::GroupInfo& group, Cancellation* cancel) {
  v1::Configuration configuration;
  *configuration.add_groups() = group;
  return AskMasters(*state_->api, configuration, cancel);
}

absl::StatusOr<ClusterStatus> Client::Status(Cancellation* cancel) {
  ClusterStatus status;
  status.cluster_id = state_->cluster.cluster_id();
  status.shard_count = state_->cluster.shard_count();
  std::future<std::vector<ControllerStatus>> controllers =
      std::async(std::launch::async | std::launch::deferred, [this, cancel] {
        std::vector<ControllerStatus> asked = AskControllers(
            *state_->api,
            WithKnownControllers(state_->options.cluster, state_->cluster.cluster_id()), cancel);
        AskRoles(*state_->api, asked, cancel);
        return asked;
      });
  auto registry = state_->source.CurrentRegistry(StatusWait());
  status.controller = registry.status();
  const auto configuration = state_->source.CurrentConfiguration(StatusWait());
  if (configuration.ok()) {
    status.config_version = configuration->version();
    status.members = AskMasters(*state_->api, *configuration, cancel);
    AskRoles(*state_->api, status.members, cancel);
  } else if (!absl::IsUnavailable(configuration.status()) &&
             !absl::IsDeadlineExceeded(configuration.status())) {
    return configuration.status();
  } else if (status.controller.ok()) {
    status.controller = configuration.status();  // no word of the groups is not "no groups"
  }
  if (status.controller.ok()) {
    AskNodesAndSecurity(*state_->controller, status);
  }
  status.controllers = controllers.get();
  DropAliases(status.cluster_id, status.controllers);
  if (absl::IsDeadlineExceeded(registry.status()) && configuration.ok() &&
      LeaderOf(absl::MakeConstSpan(status.controllers)) != nullptr) {  // it is only slow
    if (const auto known = state_->controller->Watch(v1::WatchRequest(), 3 * StatusWait());
        known.ok()) {
      registry = known->registry();
      status.controller = absl::OkStatus();
      AskNodesAndSecurity(*state_->controller, status);
    }
  }
  if (!status.controller.ok()) AskNodesWithoutLeader(*state_->api, status, cancel);
  status.servers = absl::UnavailableError("no master group answers");
  for (const absl::Span<const MemberStatus> group : ByGroup(status.members)) {
    if (LeaderOf(group) != nullptr) {
      // The group may have joined after the configuration that calls go by.
      state_->routing.Refresh(ConfigVersion(status.config_version - 1)).IgnoreError();
      const RetryLimits limits = {.total = StatusWait()};
      auto servers = state_->metadata.Ask<v1::ListServersResponse>(
          GroupId(group.front().group), v1::ListServersRequest(), CallControl{cancel, limits});
      if (status.servers.ok()) {
        if (servers.ok()) AddWriteFailures(*servers, *status.servers);
        if (servers.ok()) AddDeletedBytes(*servers, *status.servers);
      } else if (servers.ok()) {
        status.servers =
            std::vector<v1::ServerStatus>(servers->servers().begin(), servers->servers().end());
      } else {
        status.servers = servers.status();
      }
    }
  }
  if (registry.ok()) {
    status.registry = *std::move(registry);
  } else if (status.servers.ok()) {
    status.registry = RegistryOf(*status.servers);
  }
  return status;
}

absl::StatusOr<v1::Registry> Client::Registry(Cancellation* cancel) {
  auto registry = state_->source.CurrentRegistry();
  if (registry.ok()) {
    return registry;
  }
  const RetryLimits limits = {.total = absl::Seconds(2)};
  const auto servers = state_->metadata.AskAnyGroup<v1::ListServersResponse>(
      v1::ListServersRequest(), CallControl{cancel, limits});
  return servers.ok() ? RegistryOf(servers->servers()) : registry;
}

const v1::GetClusterResponse& Client::cluster() const { return state_->cluster; }

ShardctlClient& Client::controller() { return *state_->controller; }

MetadataClient& Client::metadata() { return state_->metadata; }

}  // namespace ballast::client
