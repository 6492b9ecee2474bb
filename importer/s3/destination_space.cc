// SPDX-License-Identifier: Apache-2.0
#include "importer/s3/destination_space.h"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <tuple>
#include <utility>

#include "admin/contract.h"
#include "client/admin/disk_states.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/files/device_id.h"
#include "common/env/files/file_system.h"
#include "common/types/cluster/nodes.h"
#include "protos/admin_cluster.pb.h"

namespace ballast::s3::importer {
namespace {

constexpr int kMeasureAttemptsMax = 120;
constexpr absl::Duration kMeasureAgainAfter = absl::Milliseconds(500);
constexpr absl::Duration kSettledAfter = absl::Seconds(15);

class VolumeFinder {
 public:
  VolumeFinder(const std::vector<std::string>& source_disks, DestinationSpace& space)
      : source_disks_(source_disks), space_(space) {}

  // Either may be null, but not both.
  void Add(const v1::ServerStatus* server, const v1::NodeStorageStatus::Disk* directory) {
    std::optional<SpaceInfo> local;
    if (directory != nullptr) local = SpaceOn(directory->path(), directory->device_id());
    if (!local.has_value() && server == nullptr) return;
    if (!local.has_value()) local = SpaceOfSourceDisk(*server);
    const size_t index =
        local.has_value() ? FindLocal(*local) : FindRemote(*server, directory != nullptr);
    Volume& volume = space_.volumes[index];
    if (directory != nullptr &&
        directory->metadata() != v1::NodeStorageStatus::Disk::METADATA_NONE) {
      ++volume.metadata_copies;
    }
    if (server == nullptr) return;
    space_.volume_of_server[server->server_id()] = index;
    if (local.has_value()) volume.room_bytes += static_cast<double>(server->deleted_bytes());
    volume.domains.push_back(server->zone().empty() ? std::string(HostOfAddress(server->address()))
                                                    : server->zone());
    reported_.emplace_back(index, client::AvailableBytes(*server));
  }

  void Finish() {
    space_.reported_volumes = space_.volumes;
    for (const auto& [index, bytes] : reported_) {
      double& room = space_.reported_volumes[index].room_bytes;
      room = std::min(room, static_cast<double>(bytes));
    }
  }

 private:
  static std::optional<SpaceInfo> SpaceOn(const std::string& path, uint64_t device_id) {
    const absl::StatusOr<SpaceInfo> found = PosixFileSystem().Space(path);
    if (!found.ok() || DeviceIdOfDirectory(PosixFileSystem(), path) != device_id)
      return std::nullopt;
    return *found;
  }

  std::optional<SpaceInfo> SpaceOfSourceDisk(const v1::ServerStatus& server) const {
    for (const std::string& disk : source_disks_) {
      const std::optional<SpaceInfo> found = SpaceOn(disk, server.device_id());
      if (found.has_value() && found->capacity_bytes == server.capacity_bytes()) return found;
    }
    return std::nullopt;
  }

  size_t FindLocal(const SpaceInfo& info) {
    const auto [entry, is_new] =
        space_.volume_of_device.emplace(info.device, space_.volumes.size());
    if (is_new) space_.volumes.push_back(VolumeOf(info.free_bytes, info.capacity_bytes));
    return entry->second;
  }

  // Each directory of a ballastd reports its whole file system.
  size_t FindRemote(const v1::ServerStatus& server, bool of_node) {
    const std::string own = of_node && server.device_id() != 0 ? "" : server.server_id();
    const auto [entry, is_new] = remote_.emplace(
        std::tuple(server.device_id(), server.capacity_bytes(), own), space_.volumes.size());
    if (is_new) {
      space_.volumes.push_back({static_cast<double>(client::AvailableBytes(server)),
                                static_cast<double>(server.capacity_bytes())});
    }
    return entry->second;
  }

  const std::vector<std::string>& source_disks_;
  DestinationSpace& space_;
  std::map<std::tuple<uint64_t, uint64_t, std::string>, size_t> remote_;
  std::vector<std::pair<size_t, uint64_t>> reported_;
};

std::map<std::string, BucketLayout> LayoutsOf(const api::GetStatusResponse& status,
                                              uint32_t disks) {
  const v1::Settings& settings = status.settings();
  const auto with_copies = [&](uint32_t wanted) {
    return BucketLayout{std::clamp(disks, 1u, std::max(wanted, 1u)), {}, settings.inline_bytes()};
  };
  std::map<std::string, BucketLayout> layouts = {{"", with_copies(settings.default_replicas())}};
  for (const v1::Protection& rule : settings.protections()) {
    layouts.emplace(rule.bucket(), with_copies(rule.failures() + 1));
  }
  for (const api::GroupMaintenance& group : status.maintenance()) {
    for (const auto& rule : group.state().protection().profiles()) {
      const ErasureProfile profile = ErasureProfile::Of(rule);
      if (layouts.contains(rule.bucket()) && profile.valid() && profile.fragments() <= disks) {
        layouts[rule.bucket()].profile = profile;
        layouts[rule.bucket()].bundles = group.state().protection().bundles();
      }
    }
  }
  return layouts;
}

DestinationSpace SpaceOfStatus(const api::GetStatusResponse& status,
                               const std::vector<std::string>& source_disks) {
  std::map<std::string, const v1::ServerStatus*> accepting;
  for (const api::Server& server : status.servers()) {
    if (server.has_status() && server.status().liveness() != v1::LIVENESS_DEAD &&
        server.registered().state() == v1::SERVER_STATE_ACTIVE && !server.status().no_placement()) {
      accepting[server.status().server_id()] = &server.status();
    }
  }
  DestinationSpace space;
  space.heartbeat_interval = absl::Milliseconds(status.settings().heartbeat_interval_ms());
  space.compresses = status.settings().compression() == v1::COMPRESSION_ON;
  space.layouts = LayoutsOf(status, static_cast<uint32_t>(accepting.size()));
  for (const api::GroupMaintenance& group : status.maintenance()) {
    const v1::ProtectionState& state = group.state().protection();
    space.converting |= state.converting();
    space.chunks_converted += state.chunks_converted();
  }
  VolumeFinder finder(source_disks, space);
  for (const api::Master& member : status.members()) {
    for (const auto& directory : member.status().node_storage().disks()) {
      const auto server = accepting.extract(directory.server_id());
      if (directory.problem().empty())
        finder.Add(server.empty() ? nullptr : server.mapped(), &directory);
    }
  }
  for (const auto& [id, server] : accepting) finder.Add(server, nullptr);
  finder.Finish();
  return space;
}

absl::Status CheckNoneOf(const client::Redundancy& redundancy,
                         std::initializer_list<v1::Finding::Code> codes) {
  for (const v1::Finding& finding : redundancy.findings) {
    if (finding.severity() >= v1::Finding::SEVERITY_DEGRADED &&
        std::find(codes.begin(), codes.end(), finding.code()) != codes.end()) {
      return absl::UnavailableError("the conversion needs full redundancy: " + finding.text());
    }
  }
  return redundancy.known ? absl::OkStatus() : absl::UnavailableError(redundancy.text);
}

}  // namespace

Volume VolumeOf(uint64_t free_bytes, uint64_t capacity_bytes) {
  // docs/operations/disks.md. A server that is below this reports only 0.
  const uint64_t left_free = std::clamp(capacity_bytes / 64, MiB(32), GiB(1));
  return {static_cast<double>(free_bytes) - static_cast<double>(left_free),
          static_cast<double>(capacity_bytes)};
}

absl::StatusOr<DestinationSpace> MeasureDestination(const AdminCall& admin,
                                                    const std::vector<std::string>& source_disks,
                                                    const client::Cancellation& cancel) {
  // This waits until the masters have the current settings.
  api::ProtectionReport protection;
  RETURN_IF_ERROR(admin(api::GetProtectionRequest(), protection));
  for (int attempt = 0; attempt < kMeasureAttemptsMax; ++attempt) {
    api::GetStatusResponse status;
    RETURN_IF_ERROR(admin(api::GetStatusRequest(), status));
    if (status.capacity().has_usable_bytes()) return SpaceOfStatus(status, source_disks);
    if (cancel.WaitFor(kMeasureAgainAfter)) return absl::CancelledError("interrupted");
  }
  return absl::UnavailableError(
      "the store's free space is not known: some disks have not reported");
}

absl::StatusOr<DestinationSpace> MeasureSettledDestination(
    const AdminCall& admin, const std::vector<std::string>& source_disks,
    const client::Cancellation& cancel) {
  DestinationSpace space;
  std::optional<double> most_left;
  for (absl::Duration waited; waited < kSettledAfter; waited += kMeasureAgainAfter) {
    if (cancel.WaitFor(kMeasureAgainAfter)) return absl::CancelledError("interrupted");
    ASSIGN_OR_RETURN(space, MeasureDestination(admin, source_disks, cancel));
    if (!space.converting && space.chunks_converted == 0) break;
    const double left = SpaceLeft(space.volumes, {}, /*with_reserves=*/false);
    if (most_left.has_value() && left <= *most_left) continue;
    most_left = left;
    waited = absl::ZeroDuration();
  }
  return space;
}

absl::Status CheckFormed(const client::Redundancy& redundancy) {
  using v1::Finding;
  return CheckNoneOf(redundancy,
                     {Finding::CODE_NO_LEADER, Finding::CODE_MACHINE_DOWN,
                      Finding::CODE_TOO_FEW_VOTERS, Finding::CODE_VOTER_DOWN,
                      Finding::CODE_METADATA_DAMAGED, Finding::CODE_METADATA_LACKS_COPIES});
}

absl::Status CheckProtected(const client::Redundancy& redundancy) {
  using v1::Finding;
  RETURN_IF_ERROR(CheckFormed(redundancy));
  return CheckNoneOf(redundancy,
                     {Finding::CODE_OBJECTS_UNREADABLE, Finding::CODE_OBJECTS_LACK_COPIES,
                      Finding::CODE_OBJECTS_ON_ONE_MACHINE});
}

}  // namespace ballast::s3::importer
