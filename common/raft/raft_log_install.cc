// SPDX-License-Identifier: Apache-2.0
// Taking over a leader's snapshot. Its files are fetched while the leader's message is held back
// from the core, which would otherwise stop voting and could not give up: afterwards the install
// itself takes milliseconds.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/raft/raft_log.h"
#include "common/raft/stored_log.h"

namespace ballast {
namespace {

constexpr int kSilentTriesBeforeOthers = 3;
constexpr int kSilentTriesMax = 20;  // of one page, before the source is given up

}  // namespace

// --- fetching -----------------------------------------------------------------------------------

void RaftLog::OnInstall(NodeId from, CoreMessage message) {
  const SnapshotId id{.index = message.core.log_index, .term = message.core.log_term};
  if (installing_) {
    return;
  }
  const bool known = id.index <= snapshot_.index ||
                     (id.index <= log_.last_index() && log_.TermAt(id.index) == id.term);
  if (message.core.term < core_term_ || known || id.index == 0) {
    // Nothing to fetch: the core refuses it, or answers that we have all of it.
    ballast_craft_update update;
    const int result = ballast_craft_receive(core_.get(), NowMs(), &message.core, nullptr, &update);
    Took(result, update, {});
    return;
  }
  if (fetch_.has_value()) {
    if (fetch_->id == id) {
      if (message.core.term >= fetch_->install.core.term) {
        fetch_->install = std::move(message);  // the same snapshot, perhaps of a newer leader
        fetch_->source = from;
      }
      return;
    }
    if (fetch_->silent_tries < kSilentTriesBeforeOthers) {
      return;
    }
    EndFetch("the source does not respond, and another snapshot is available");
  }
  fetch_.emplace();
  fetch_->source = from;
  fetch_->install = std::move(message);
  fetch_->id = id;
  LogInfo("raft.fetch", {{"group", options_.group.value()},
                         {"node", options_.self.value()},
                         {"from", from.value()},
                         {"index", id.index}});
  RequestPage();
}

void RaftLog::RequestPage() {
  fetch_->request = next_request_++;
  fetch_->silent_tries = 0;
  SendRequest();
}

// Every try has the request's number: the answer to an earlier one is as good.
void RaftLog::SendRequest() {
  const std::string name =
      fetch_->manifest.has_value() ? fetch_->manifest->files[fetch_->file].name : "";
  Send(fetch_->source, RaftMessage::Of(FetchRequest{.request = fetch_->request,
                                                    .snapshot = fetch_->id,
                                                    .name = name,
                                                    .offset = fetch_->offset}));
  // Each repetition puts another page ahead of the source's heartbeats.
  const absl::Duration retry = options_.fetch_retry + election_timeout_ - options_.election_timeout;
  owner_.RunAfter(retry, [this, alive = alive_, request = fetch_->request] {
    if (*alive) {
      FetchTimer(request);
    }
  });
}

void RaftLog::FetchTimer(uint64_t request) {
  if (!fetch_.has_value() || fetch_->request != request || fetch_->writing) {
    return;
  }
  if (++fetch_->silent_tries > kSilentTriesMax) {
    EndFetch("the source does not respond");
    return;
  }
  SendRequest();
}

void RaftLog::OnFetchPage(NodeId from, const FetchPage& page) {
  if (!fetch_.has_value() || fetch_->writing || page.request != fetch_->request ||
      from != fetch_->source) {
    return;
  }
  const bool is_manifest = !fetch_->manifest.has_value();
  const uint64_t bytes =
      is_manifest ? page.file_bytes : fetch_->manifest->files[fetch_->file].bytes;
  if (page.gone) {
    EndFetch("the snapshot no longer exists");
    return;
  }
  if (page.file_bytes != bytes || (is_manifest && bytes > kManifestBytesMax) ||
      fetch_->offset + page.data.size() > bytes || (page.data.empty() && fetch_->offset < bytes)) {
    EndFetch("the source's pages are inconsistent");
    return;
  }
  if (is_manifest) {
    OnManifestPage(page);
  } else {
    OnImagePage(page);
  }
}

void RaftLog::OnManifestPage(const FetchPage& page) {
  fetch_->manifest_data += page.data;
  fetch_->offset += page.data.size();
  if (fetch_->offset < page.file_bytes) {
    RequestPage();
    return;
  }
  absl::StatusOr<SnapshotManifest> manifest = DecodeManifest(fetch_->manifest_data);
  if (!manifest.ok() || manifest->id != fetch_->id) {
    EndFetch("the manifest is damaged");
    return;
  }
  fetch_->writing = true;
  OnSnapshots<absl::Status>(
      [manifest = *manifest](RaftDisk& disk) { return disk.snapshots.CheckOwner(manifest); },
      [this, manifest = *manifest, request = fetch_->request](const absl::Status& status) {
        if (!fetch_.has_value() || fetch_->request != request) {
          return;
        }
        if (!status.ok()) {
          EndFetch(status.ToString());
          ProbeDisk();
          return;
        }
        fetch_->manifest = manifest;
        FetchNextFile();
      });
}

// An image goes to the disk page by page: it may be larger than what memory should hold.
void RaftLog::OnImagePage(const FetchPage& page) {
  const SnapshotFile file = fetch_->manifest->files[fetch_->file];
  const uint64_t offset = fetch_->offset;
  const uint64_t end = offset + page.data.size();
  fetch_->writing = true;
  OnSnapshots<absl::Status>(
      [id = fetch_->id, file, offset, data = page.data](RaftDisk& disk) {
        const absl::Status written = disk.WritePage(id, file.name, offset, data);
        return written.ok() && offset + data.size() == file.bytes
                   ? disk.snapshots.CheckImage(id, file)
                   : written;
      },
      [this, request = fetch_->request, file, end](const absl::Status& status) {
        if (!fetch_.has_value() || fetch_->request != request) {
          return;
        }
        if (!status.ok()) {
          EndFetch(status.ToString());
          ProbeDisk();
          return;
        }
        fetch_->offset = end;
        if (end < file.bytes) {
          fetch_->writing = false;
          RequestPage();
        } else {
          ++fetch_->file;
          FetchNextFile();
        }
      });
}

void RaftLog::FetchNextFile() {
  fetch_->writing = false;
  fetch_->offset = 0;
  if (fetch_->file == fetch_->manifest->files.size()) {
    StepInstall();
  } else if (store::IsTableName(fetch_->manifest->files[fetch_->file].name)) {
    FetchTableIfMissing();
  } else {
    RequestPage();
  }
}

// An earlier snapshot of the same source may have brought the table, and the database may be reading it.
void RaftLog::FetchTableIfMissing() {
  fetch_->writing = true;
  fetch_->request = next_request_++;
  OnSnapshots<absl::Status>(
      [id = fetch_->id, file = fetch_->manifest->files[fetch_->file]](RaftDisk& disk) {
        RETURN_IF_ERROR(disk.snapshots.CheckImage(id, file));
        // A killed process may have left its last page unsynced.
        return disk.snapshots.WritePage(id, file.name, file.bytes, "");
      },
      [this, request = fetch_->request](const absl::Status& status) {
        if (!fetch_.has_value() || fetch_->request != request) {
          return;
        }
        if (status.ok()) {
          ++fetch_->file;
          FetchNextFile();
        } else if (absl::IsNotFound(status) || absl::IsDataLoss(status)) {
          fetch_->writing = false;
          RequestPage();
        } else {
          EndFetch(status.ToString());
          ProbeDisk();
        }
      });
}

// The leader sends its message again; then everything starts anew. What was written of the images
// is removed.
void RaftLog::EndFetch(absl::string_view why) {
  LogWarning("raft.fetch_ended", {{"group", options_.group.value()},
                                  {"node", options_.self.value()},
                                  {"index", fetch_->id.index},
                                  {"reason", std::string(why)}});
  fetch_.reset();
  RemoveOldSnapshots();
}

// --- installing ---------------------------------------------------------------------------------

// What was committed is so for every later leader: a new one in the meantime costs nothing.
void RaftLog::StepInstall() {
  CoreMessage message = fetch_->install;
  if (message.core.term < core_term_) {
    if (followed_.term != core_term_) {
      fetch_->writing = true;  // there is nothing to ask for
      owner_.RunAfter(options_.fetch_retry, [this, alive = alive_, id = fetch_->id] {
        if (*alive && failed_.ok() && fetch_.has_value() && fetch_->id == id) {
          StepInstall();
        }
      });
      return;
    }
    message.core.term = core_term_;
    message.core.peer = followed_.leader.value();
  }
  install_files_ = fetch_->manifest->files;
  install_configuration_ = fetch_->manifest->configuration;
  fetch_.reset();
  ballast_craft_update update;
  const int result = ballast_craft_receive(core_.get(), NowMs(), &message.core, nullptr, &update);
  Took(result, update, {});
}

// The core has dropped its log and waits. From here on there is no way back but a restart, so a
// failure ends this member's part.
void RaftLog::StartInstall(SnapshotId id) {
  installing_ = true;
  installing_id_ = id;
  reports_.StartInstall();
  EndOwnSnapshot(absl::AbortedError("superseded by a snapshot from the leader"));
  log_.Reset(id.index, id.term);
  CommitInstall();
}

void RaftLog::CommitInstall() {
  OnSnapshots<absl::Status>(
      [id = installing_id_, files = install_files_, configuration = install_configuration_](
          RaftDisk& disk) { return disk.CommitSnapshot(id, files, configuration); },
      [this](const absl::Status& status) {
        if (!failed_.ok()) {
          return;
        }
        if (absl::IsResourceExhausted(status) || absl::IsUnavailable(status)) {
          WaitForRoom(status, [this] { CommitInstall(); });
          return;
        }
        if (!status.ok()) {
          Fail(status);
          return;
        }
        wal_queue_.emplace_back(
            WalReset{.index = installing_id_.index, .term = installing_id_.term});
        install_write_ = write_next_;
        WriteIfIdle();
      });
}

// One image a turn.
void RaftLog::LoadImage(size_t file) {
  if (file == 0) {
    machine_.Reset();
    install_members_.clear();
  }
  while (file < install_files_.size() && store::IsTableName(install_files_[file].name)) {
    ++file;
  }
  if (file == install_files_.size()) {
    Installed();
    return;
  }
  OnSnapshots<absl::StatusOr<std::string>>(
      [id = installing_id_, wanted = install_files_[file]](RaftDisk& disk) {
        return disk.snapshots.ReadImage(id, wanted);
      },
      [this, file](absl::StatusOr<std::string> image) {
        if (!failed_.ok()) {
          return;
        }
        const absl::Status restored =
            image.ok() ? RestoreImage(install_files_[file].name, *image) : image.status();
        if (!restored.ok()) {
          Fail(restored);
          return;
        }
        LoadImage(file + 1);
      });
}

void RaftLog::Installed() {
  absl::StatusOr<Membership> membership =
      MembershipOfSnapshot(options_, install_members_, install_configuration_);
  if (!membership.ok()) {
    Fail(membership.status());
    return;
  }
  installing_ = false;
  snapshot_ = installing_id_;
  CountSnapshotBytes(install_files_);
  applied_ = committed_ = snapshot_.index;
  bytes_since_snapshot_ = 0;
  install_files_.clear();
  reports_.Restart(snapshot_.index);
  const std::string address = members().AddressOf(options_.self);
  members_.Reset(*std::move(membership));
  TellCoreMembers();
  MembersChanged(address);
  LogInfo("raft.installed", {{"group", options_.group.value()},
                             {"node", options_.self.value()},
                             {"index", snapshot_.index}});
  ballast_craft_update update;
  const int result = ballast_craft_snapshot_installed(core_.get(), NowMs(), snapshot_.index,
                                                      snapshot_.term, &update);
  Took(result, update, {});
  RemoveOldSnapshots();
}

}  // namespace ballast
