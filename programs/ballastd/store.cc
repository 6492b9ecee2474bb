// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/store.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/health/cluster_nodes.h"
#include "client/health/protection.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/raft/membership.h"
#include "common/raft/storage/member_folder.h"
#include "common/rpc/peers/patience.h"
#include "common/rpc/server/own_address.h"
#include "common/security/crypto.h"
#include "common/security/key_files.h"
#include "common/types/cluster/nodes.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "programs/ballastd/addresses.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/membership/cloned_files.h"
#include "programs/ballastd/membership/enrollment.h"
#include "programs/ballastd/membership/join.h"
#include "programs/ballastd/membership/recovery.h"
#include "programs/ballastd/metadata/metadata_directories.h"
#include "programs/ballastd/start/earlier_state.h"
#include "programs/ballastd/start/start_settings.h"
#include "s3/endpoint.h"

namespace ballast::standalone {
namespace {

constexpr char kFirstAddress[] = "127.0.0.1:7400";
constexpr uint32_t kReplicasAtFirstMax = 3;
// Those of a group of three may start one after another.
constexpr absl::Duration kAwaitControllers = absl::Minutes(1);

uint32_t ReplicasAtFirst(const StoreOptions& options, size_t disks) {
  const auto usual = static_cast<uint32_t>(std::min<size_t>(disks, kReplicasAtFirstMax));
  return std::clamp<uint32_t>(options.survived_at_first + 1, usual, kReplicasMax);
}

}  // namespace

absl::Status ValidateStoreOptions(const StoreOptions& options) {
  if (!options.address.empty()) {
    RETURN_IF_ERROR(ValidateAddress(options.address));
  }
  if (options.replicas > kReplicasMax) {
    return InvalidArgument(absl::StrCat("--replicas: at most ", kReplicasMax));
  }
  if (!options.compression.empty() && options.compression != "on" && options.compression != "off") {
    return InvalidArgument("--compression must be on or off");
  }
  if (!options.erasure.empty()) {
    ASSIGN_OR_RETURN(const v1::Protection protection, client::ParseErasure(options.erasure));
    if (options.replicas != 0) {
      RETURN_IF_ERROR(client::PlanProtection({}, protection, options.replicas - 1).status());
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<Store>> Store::Start(FileSystem& fs, const StoreOptions& options,
                                                    const OnFailure& on_failure) {
  RETURN_IF_ERROR(ValidateStoreOptions(options));
  // Its errors wait for the survey, which explains a mix of stores better.
  const auto peeked = security::SecurityStore::Open(
      fs, SecurityDirectories(WithMetadata(options.disks, options.metadata)));
  ASSIGN_OR_RETURN(const Survey survey,
                   SurveyDisks(fs, options.disks, options.metadata, options.degraded,
                               peeked.ok() ? (*peeked)->Get().address : "", options.host));
  if (options.survived_at_first >= kReplicasMax && options.replicas == 0 &&
      options.erasure.empty() && absl::c_none_of(options.disks, IsExistingDisk)) {
    return InvalidArgument(absl::StrCat(
        "a store survives at most ", kReplicasMax - 1,
        " lost disks; to accept that, set MINIO_STORAGE_CLASS_STANDARD=EC:", kReplicasMax - 1));
  }
  auto store = std::unique_ptr<Store>(new Store());
  RETURN_IF_ERROR(store->OpenDisks(fs, options, survey));
  const bool is_old_copy = DetectOldCopy(survey, store->rolled_back_);
  store->keeper_ = std::make_unique<DiskKeeper>(fs, survey, options.unnamed, *store->mirror_,
                                                store->trust_->store());
  store->disk_service_ = std::make_unique<DiskService>(*store->keeper_);
  RETURN_IF_ERROR(store->repair_->Start(*store->mirror_));
  const absl::Status started = store->StartMetadata(
      options, [repair = store->repair_.get(), on_failure](const absl::Status& status) {
        repair->OnLogFailure(status);
        on_failure(status);
      });
  RETURN_IF_ERROR(
      store->repair_->OnStartFailure(store->shardctl_ == nullptr ? "shardctl" : "master", started));
  RETURN_IF_ERROR(store->NoteFailure(
      store->StartServing(options, ReplicasAtFirst(options, survey.disks.size()))));
  store->repair_->OnServing();
  store->StartBackups(fs, options.backups);
  store->StartMeter();
  if (is_old_copy) RETURN_IF_ERROR(RecordOldCopy(*store, options.on_waiting));
  if (!store->formatted_as_spare_) {
    const std::vector<std::string> notes = NotesOn(survey, store->replicas_);
    store->notes_.insert(store->notes_.end(), notes.begin(), notes.end());
  }
  NoteMetadataDirectories(survey, *store->mirror_, store->notes_);
  return store;
}

absl::Status Store::OpenDisks(FileSystem& fs, const StoreOptions& options, const Survey& survey) {
  std::vector<std::string> usable = survey.UsablePaths();
  ASSIGN_OR_RETURN(const auto key_directories, ArrangeSecurityDirectories(fs, usable, survey));
  usable = WithMetadata(usable, survey.metadata);
  ASSIGN_OR_RETURN(trust_, TrustAgent::Open(fs, key_directories));
  const security::StoredSecurity stored = trust_->store().Get();
  RETURN_IF_ERROR(CheckCredentialsFit(stored, survey));
  RETURN_IF_ERROR(trust_->AskWhetherRevoked());
  if (!options.recover.empty()) RETURN_IF_ERROR(CheckRecoveryConfirmed(options.recover, survey));
  ASSIGN_OR_RETURN(const CloneVerdict clone, AwaitCloneVerdict(stored, options));
  RETURN_IF_ERROR(ExplainClone(clone, stored.name));
  NoteClonedFiles(fs, usable, notes_);

  if (!survey.first_disk.empty() && !stored.has_certificate() && options.controllers.empty()) {
    RETURN_IF_ERROR(CheckNotFormerMember(usable, options.address));
  }
  repair_ = std::make_unique<MetadataRepair>(fs, usable, trust_->store(), options.controllers,
                                             options.on_waiting);
  RETURN_IF_ERROR(repair_->ResetIfRequested());

  // A join that kept the chunks of a removed node has new credentials and no metadata.
  std::string home = survey.first_disk;
  if (home.empty() && stored.formats_pending && absl::c_none_of(usable, HasMetadata)) {
    home = usable.front();
  }
  if (!home.empty()) {
    const std::string& address = stored.has_certificate() ? stored.address : options.address;
    RETURN_IF_ERROR(FormatMetadata(fs, home, address.empty() ? kFirstAddress : address, stored));
    CrashIfTested("formatted");
  }
  formatted_as_spare_ = stored.formats_pending;
  forms_cluster_ =
      !options.standing_secret.empty() && (formatted_as_spare_ || !stored.has_certificate());
  if (formatted_as_spare_) notes_.push_back(absl::StrCat("joined the cluster as ", stored.name));
  for (const std::string& directory : options.moved_aside) {
    notes_.push_back(absl::StrCat("its earlier metadata is in ", directory,
                                  "; delete that when you no longer need it"));
  }
  // A node of a cluster takes the other nodes' metadata instead of a stale copy.
  const bool alone = !repair_->has_peers() || !options.recover.empty();
  rolled_back_ = DetectEarlierState(fs, survey, usable, /*accept_stale=*/options.degraded && alone);
  auto opened = OpenMirror(fs, survey, /*accept_stale=*/options.degraded && alone);
  if (!opened.ok()) RETURN_IF_ERROR(ExplainMissingMetadata(survey, opened.status()));
  RETURN_IF_ERROR(repair_->OnStartFailure(nullptr, opened.status()));
  mirror_ = *std::move(opened);
  rolled_back_ |= !mirror_->stale_source().empty();
  if (!home.empty()) {  // cheaper before the logs allocate their segments
    const uint32_t at_first = ReplicasAtFirst(options, survey.disks.size());
    mirror_->Maintain(
        {.replicas = options.replicas == 0 ? at_first : options.replicas, .intents = {}});
  }
  known_nodes_ =
      ReadKnownNodes(mirror_->file_system(), JoinPath(mirror_->root(), "shardctl"), stored);
  RETURN_IF_ERROR(CheckForSecondCluster(known_nodes_, *trust_, /*listening=*/false));
  if (options.recover.empty() &&
      !CheckRecoveryCode(mirror_->file_system(), mirror_->root(), options.recover_once)) {
    return AwaitOthersIfSuperseded(clone, stored, options, *mirror_,
                                   [this] { return repair_->OthersHaveMajority(); });
  }
  ASSIGN_OR_RETURN(const Recovery recovery,
                   RecoverNode(mirror_->file_system(), mirror_->root(), trust_->store(),
                               [&usable] { RememberEarlierState(usable); }));
  rolled_back_ = true;
  recovered_alone_ = recovery.alone;
  notes_.push_back(recovery.note);
  return absl::OkStatus();
}

absl::Status Store::StartServing(const StoreOptions& options, uint32_t replicas_at_first) {
  const security::StoredSecurity stored = trust_->store().Get();
  const std::string name = NodeNameOf(options);
  CrashIfTested("started");
  if (stored.has_certificate()) RETURN_IF_ERROR(AwaitMajority(options));
  const auto run = [&](absl::FunctionRef<absl::Status()> step) {
    return RunStartStep(options.on_waiting, step);
  };
  RETURN_IF_ERROR(run([&] { return Connect(); }));
  CrashIfTested("connected");
  // Again, now that this side has a leader: of two that start together, at least one finds the other.
  known_nodes_.own_addresses.insert(address_);
  RETURN_IF_ERROR(CheckForSecondCluster(known_nodes_, *trust_, /*listening=*/true));
  RETURN_IF_ERROR(CheckOriginalIsAbsent(stored, shardctl_.get()));
  if (formatted_as_spare_) {  // or its previous entry, if that is still leaving, drains them
    v1::UpdateNodeRequest request;
    request.set_node_id(stored.node_id);
    for (const std::string& id : keeper_->ServerIds()) request.add_server_ids(id);
    RETURN_IF_ERROR(
        run([&] { return client_->controller().Call<v1::UpdateNodeResponse>(request).status(); }));
  }
  RETURN_IF_ERROR(keeper_->StartServers({.id = shardctl_->identity().cluster_id,
                                         .address = address_,
                                         .controllers = controllers_,
                                         .zone = options.zone.empty() ? stored.zone : options.zone,
                                         .reactivates = formatted_as_spare_,
                                         .pack_bytes = options.pack_bytes,
                                         .adapts_replicas = options.replicas == 0},
                                        client_->controller(), run));
  if (formatted_as_spare_) {
    RETURN_IF_ERROR(trust_->store().Update(
        [](security::StoredSecurity& next) { next.formats_pending = false; }));
  }
  RETURN_IF_ERROR(run([&]() -> absl::Status {
    ASSIGN_OR_RETURN(replicas_, ApplySettings(*client_, options, replicas_at_first, notes_));
    if (!recovered_alone_) return absl::OkStatus();
    v1::UpdateSettingsRequest request;
    request.set_min_replicas(1);
    return client_->controller().UpdateSettings(request).status();
  }));
  RETURN_IF_ERROR(run([&] { return JoinMasters(); }));
  keeper_->StartMaintenance(
      *client_, [this, &controller = client_->controller()] { master_->Follow(controller); });
  node_keeper_ =
      std::make_unique<NodeKeeper>(NodeKeeper::Self{.node_id = shardctl_->identity().node.value(),
                                                    .name = name,
                                                    .address = address_,
                                                    .zone = options.zone,
                                                    .adapts_replicas = options.replicas == 0,
                                                    .secures_itself = secures_itself_,
                                                    .standing_secret = options.standing_secret,
                                                    .admits_peers = options.admits_peers,
                                                    .refuses_peers = options.refuses_peers},
                                   *trust_, *shardctl_, *client_, *keeper_);
  RETURN_IF_ERROR(AwaitMasters(options));
  if (secures_itself_) AwaitSecured();
  AwaitDisks();
  return absl::OkStatus();
}

std::string Store::ClientAddresses() const {
  if (!trust_->store().Get().has_certificate()) return absl::StrJoin(controllers_, ",");
  // Only the local controller admits this machine's users without credentials.
  return IsLoopbackAddress(address_) ? address_ : WithHost(address_, "127.0.0.1");
}

std::vector<std::string> Store::controllers_from_here() const {
  std::vector<std::string> addresses = controllers_;
  if (!IsLoopbackAddress(address_)) addresses.front() = WithHost(address_, "127.0.0.1");
  return addresses;
}

void Store::ReloadDisks(const std::vector<std::string>& directories) {
  for (const std::string& directory : directories) {
    v1::AddDiskRequest request;
    request.set_path(directory);
    request.set_force(true);  // as at a start
    keeper_->AddDisk(request, /*named=*/true, [directory](const auto& added) {
      if (added.ok()) return;
      LogError("ballastd.disk_not_added",
               {{"disk", directory}, {"error", added.status().message()}});
    });
  }
}

absl::Status Store::ChooseAddress(const std::string& wanted, shardctl::Options& shardctl,
                                  master::Options& master) {
  FileSystem& fs = mirror_->file_system();
  const std::string stored = trust_->store().Get().address;
  if (stored.empty()) {
    ASSIGN_OR_RETURN(address_, MoveLoneMember(fs, shardctl.folder, "shardctl", wanted));
    ASSIGN_OR_RETURN(
        const std::string master_address,
        MoveLoneMember(fs, master.folder, "master",
                       wanted.empty() ? "" : WithPortOffset(wanted, kMasterPortOffset)));
    master.listen = ListenAddress(master_address);
  } else {
    // `ballast machine add` has moved the node off the loopback address that its start script may name.
    const bool outdated =
        !wanted.empty() && IsLoopbackAddress(wanted) && !IsLoopbackAddress(stored);
    if (outdated)
      notes_.push_back(absl::StrCat(
          "--cluster-address is ignored: other machines reach this machine at ", stored));
    address_ = wanted.empty() || outdated ? stored : wanted;
    if (wanted.empty() && !IsOwnHost(address_)) {
      notes_.push_back(absl::StrCat("other machines look for this one at ", address_,
                                    ", which is not this machine's address; if it has changed, "
                                    "restart with --cluster-address"));
    }
    shardctl.advertise = address_;
    master.advertise = WithPortOffset(address_, kMasterPortOffset);
    master.listen = ListenAddress(master.advertise);
  }
  shardctl.listen = ListenAddress(address_);
  return absl::OkStatus();
}

// A store that others could reach before it was secured may have S3 gateways of older releases, which
// cannot decrypt; it gets its key from `ballast secure`.
void Store::EnsureSealingKey(bool is_private) {
  const absl::Status status = trust_->store().Update([&](security::StoredSecurity& stored) {
    if (is_private && stored.sealing_key.empty() && !stored.has_certificate()) {
      stored.sealing_key = security::RandomBytes(security::kSealingKeyBytes);
    }
  });
  if (!status.ok()) LogWarning("ballastd.sealing_key_not_stored", {{"error", status.message()}});
}

absl::Status Store::StartMetadata(const StoreOptions& options, const OnFailure& on_failure) {
  FileSystem& fs = mirror_->file_system();
  shardctl::Options shardctl;
  shardctl.folder = JoinPath(mirror_->root(), "shardctl");
  shardctl.security = &trust_->store();
  shardctl.node_services = options.services;
  shardctl.node_services.push_back(disk_service_.get());
  master::Options master;
  master.folder = JoinPath(mirror_->root(), "master");
  master.node_storage = [this] { return DescribeStorage(); };
  master.cache_bytes = options.cache_bytes;
  master.election_timeout = shardctl.election_timeout = options.election_timeout;
  AdaptPatience(options.election_timeout);
  master.repair_table = [this](const std::string& path, const store::TableFile& table) {
    absl::Status repaired = mirror_->RepairTable(path, table);
    if (absl::IsDataLoss(repaired)) repair_->OnDamagedTable();
    return repaired;
  };
  master.scrub_failed = [this] { return !mirror_->damage().ok(); };
  master.on_salvaged = [this] { repair_->OnMasterReplaced(); };
  ASSIGN_OR_RETURN(const bool was_open,
                   WasLeftOpen(fs, shardctl.folder, trust_->store().Get(), options));
  RETURN_IF_ERROR(ChooseAddress(options.address, shardctl, master));
  const bool open = was_open && !IsLoopbackAddress(address_);
  if (open) trust_->StayOpen();
  secures_itself_ = !open && !IsLoopbackAddress(address_) && options.standing_secret.empty();

  auto started = shardctl::Server::Start(fs, shardctl, on_failure);
  if (absl::IsUnavailable(started.status())) {
    return absl::UnavailableError(
        absl::StrCat(started.status().message(), "; choose another with --cluster-address"));
  }
  ASSIGN_OR_RETURN(shardctl_, std::move(started));
  const MemberIdentity& identity = shardctl_->identity();
  const auto add = [this](const std::string& address) {
    if (!absl::c_linear_search(controllers_, address)) controllers_.push_back(address);
  };
  add(address_);
  const v1::GetMembersResponse group = shardctl_->members();
  for (const v1::GroupMember& member : group.members()) {
    if (member.node_id() != identity.node.value()) add(member.address());
  }
  if (trust_->store().Get().has_certificate()) {
    absl::c_for_each(trust_->store().Get().controllers, add);
    absl::c_for_each(options.controllers, add);
  }
  if (group.members_size() == 1) RETURN_IF_ERROR(AdoptNamedSealingKey(trust_->store()));
  const bool wants_key = security::IsWrappingChosen() && security::IsWrapping();
  EnsureSealingKey((!open || wants_key) && group.members_size() == 1);
  trust_->Start(
      {.id = identity.cluster_id,
       .controllers = controllers_,
       .name = absl::StrCat("ballastd ", NodeNameOf(options)),
       .hosts_controller = true,
       .on_locked_out = on_failure,
       .log_is_behind =
           [this](const v1::GetTrustResponse& trust) { return shardctl_->LogIsBehind(trust); },
       .controller_node_id = identity.node.value()});
  master.shardctl = controllers_;
  master_ = std::make_unique<MasterHost>(*mirror_, *trust_, master, on_failure,
                                         [this] { repair_->OnMasterReplaced(); });
  RETURN_IF_ERROR(master_->Start());
  PeerMonitor::Options peers{
      .disks = {}, .controllers = controllers_, .given = options.controllers};
  for (const mirror::DiskState& disk : mirror_->states()) peers.disks.push_back(disk.path);
  for (const auto& directory : options.metadata) std::erase(peers.disks, directory.place.path);
  absl::MutexLock lock(&monitor_mu_);
  monitor_ = std::make_unique<PeerMonitor>(std::move(peers), trust_->store(), *shardctl_, *master_);
  return absl::OkStatus();
}

// Only voters take backups, so their number does not grow with the cluster.
void Store::StartBackups(FileSystem& fs, const BackupOptions& options) {
  const auto disks = [this] {
    const v1::GetMembersResponse group = shardctl_->members();
    const v1::GroupMember* const own = client::FindMember(group, group.node_id());
    std::vector<std::string> paths;
    for (const NodeDisk& disk : keeper_->Describe().disks) {
      if (own != nullptr && own->voter() && disk.problem.empty()) paths.push_back(disk.path);
    }
    return paths;
  };
  backups_ = std::make_unique<BackupKeeper>(
      fs, options,
      BackupKeeper::Source{shardctl_->identity().cluster_id, controllers_, disks, trust_->store(),
                           client_.get()});
  SetReporter("backups", [this](NodeStorage& storage) {
    storage.backup_problem = backups_->problem();
    backups_->AddAdvice(storage);
  });
}

absl::Status Store::Connect() {
  client::ClientOptions connect;
  connect.credentials_directory = "";
  connect.cluster = controllers_;
  s3::PrepareClient(connect);
  connect.cluster_id = shardctl_->identity().cluster_id;
  connect.connect_timeout = kAwaitControllers;
  connect.direct_call = [this](const std::string& address_of, const MethodCall& call) {
    return master_->StartDirectCall(address_of, call);
  };
  connect.own_servers = keeper_.get();
  connect.on_waiting = [](absl::string_view text) {
    LogWarning("ballastd.waits", {{"why", text}});
  };
  ASSIGN_OR_RETURN(client_, client::Client::Connect(connect));
  return absl::OkStatus();
}

absl::Status Store::JoinMasters() {
  v1::JoinRequest request;
  v1::GroupInfo& own = *request.mutable_group();
  const v1::GetMembersResponse members = master_->members();
  own.set_group_id(members.group_id());
  if (members.version() != kFormattedVersion) return absl::OkStatus();  // its leader publishes them
  for (const v1::GroupMember& voter : members.members()) {
    v1::MasterAddress* const master = own.add_masters();
    master->set_node_id(voter.node_id());
    master->set_address(voter.address());
  }
  ASSIGN_OR_RETURN(const v1::QueryResponse cluster,
                   client_->controller().Query(v1::QueryRequest()));
  bool wanted = cluster.configuration().groups().empty();  // else an operator may have had it leave
  for (const v1::GroupInfo& group : cluster.configuration().groups()) {
    wanted |=
        group.group_id() == own.group_id() &&
        !std::equal(group.masters().begin(), group.masters().end(), own.masters().begin(),
                    own.masters().end(),
                    [](const v1::MasterAddress& known, const v1::MasterAddress& now) {
                      return known.node_id() == now.node_id() && known.address() == now.address();
                    });
  }
  // A node of a secured cluster may have been down while the members changed.
  wanted &= members.members_size() == 1 || !trust_->store().Get().has_certificate();
  return wanted ? client_->controller().Join(request).status() : absl::OkStatus();
}

}  // namespace ballast::standalone
