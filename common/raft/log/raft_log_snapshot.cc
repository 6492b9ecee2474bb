// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include "common/base/status_macros.h"
#include "common/raft/log/raft_log.h"
#include "common/raft/storage/stored_log.h"

namespace ballast {

// Snapshots of our own state, and serving their files to others.

namespace {

constexpr absl::Duration kSnapshotPauseMin = absl::Seconds(1);
// What stays for a member that fetches a snapshot, in terms of trailing_bytes_max.
constexpr uint64_t kFetchedTrailingFactor = 8;
constexpr size_t kPieceBytes = MiB(1);  // of an image; made and written without a pause
constexpr int kPieceRests = 2;          // as long as a piece took, so many times
constexpr int kFetchesServedMax = 4;    // pages being read at once; more are asked for again
// Small images of a checkpoint share a turn. Under load each turn waits behind a batch of commands, and
// a start replays all that were applied meanwhile.
constexpr size_t kSmallImagesPerTurn = 16;
constexpr size_t kSmallImageBytes = kPieceBytes / kSmallImagesPerTurn;

}  // namespace

void RaftLog::TakeSnapshot(absl::AnyInvocable<void(absl::Status)> done) {
  if (!failed_.ok()) {
    PostToOwner([status = absl::UnavailableError("the log failed"),
                 done = std::move(done)]() mutable { done(status); });
    return;
  }
  if (!own_.has_value()) {
    if (installing_ || applied_ == snapshot_.index) {
      // There is nothing newer than the snapshot that exists or is just being installed.
      PostToOwner([done = std::move(done)]() mutable { done(absl::OkStatus()); });
      return;
    }
    StartSnapshot();
  }
  own_->done.push_back(std::move(done));
}

bool RaftLog::CanSnapshot() const {
  return !own_.has_value() && !installing_ && failed_.ok() && applied_ > snapshot_.index &&
         clock_.SteadyNow() >= next_snapshot_;
}

// When a threshold is passed, and while the disk lacks room. A large state is not written again for every
// few changes, nor is the log to take much longer to replay than the state to read.
void RaftLog::MaybeSnapshot() {
  if ((bytes_since_snapshot_ >= std::max(snapshot_log_bytes_, snapshot_bytes_ / 2) ||
       growth_.verdict() != GrowthRule::Verdict::kAllowed || machine_.WantsCheckpoint()) &&
      CanSnapshot()) {
    StartSnapshot();
  }
}

// The manifest's index is what every image holds at least: what is applied now.
void RaftLog::StartSnapshot() {
  // At the same index, the fetch would overwrite the images of this snapshot.
  if (fetch_.has_value() && fetch_->id.index <= applied_) {
    EndFetch("the log has reached the snapshot");
  }
  own_.emplace();
  own_->id = {.index = applied_, .term = log_.TermAt(applied_)};
  if (const Membership& at = members_.At(applied_);
      at.version > kFormattedVersion || options_.joined) {
    own_->members = EncodeMembership(at);
  }
  own_->begun = clock_.SteadyNow();
  own_->log_bytes = std::exchange(bytes_since_snapshot_, 0);
  if (std::optional<MachineCheckpoint> checkpoint = machine_.BeginCheckpoint()) {
    WriteCheckpoint(*std::move(checkpoint));
    return;
  }
  own_->names = machine_.ImageNames();
  PostToOwner([this, id = own_->id] {
    if (own_.has_value() && own_->id == id) {
      NextPiece();
    }
  });
}

// The tables first; the catalog that names them is then one of the images.
void RaftLog::WriteCheckpoint(MachineCheckpoint checkpoint) {
  for (auto& [name, pieces] : checkpoint.images) {
    own_->names.push_back(name);
    own_->checkpoint_images.push_back(std::move(pieces));
  }
  OnSnapshots<absl::StatusOr<store::Checkpoint>>(
      [write = std::move(checkpoint.write_tables),
       reclaim = growth_.verdict() != GrowthRule::Verdict::kAllowed](RaftDisk&) mutable {
        return write(reclaim);
      },
      [this, id = own_->id](absl::StatusOr<store::Checkpoint> written) {
        if (!own_.has_value() || own_->id != id) {
          return;
        }
        if (!written.ok()) {
          EndOwnSnapshot(written.status());
          RemoveOldSnapshots();
          return;
        }
        own_->checkpoint = *std::move(written);
        own_->names.emplace_back(kCatalogImageName);
        own_->checkpoint_images.push_back(
            std::make_unique<WholeImage>(std::move(own_->checkpoint.catalog)));
        NextPiece();
      });
}

void RaftLog::CountSnapshotBytes(const std::vector<SnapshotFile>& files) {
  snapshot_bytes_ = table_bytes_ = 0;
  for (const SnapshotFile& file : files) {
    (store::IsTableName(file.name) ? table_bytes_ : snapshot_bytes_) += file.bytes;
  }
}

// One piece a turn; the next is made when this one is on disk, and after a rest, in which clients have the
// executor and the disk for themselves.
void RaftLog::NextPiece() {
  std::vector<std::pair<std::string, std::string>> small_images;  // by name; written before `piece`
  std::string piece;
  while (piece.empty()) {
    if (own_->pieces == nullptr) {
      if (own_->files.size() == own_->names.size()) {
        // Taken last, so that it covers a raise that was applied while the others were written.
        own_->file = {.name = kLevelImageName, .bytes = 0, .crc = {}};
        own_->pieces = std::make_unique<WholeImage>(EncodeLevelRecord(level_));
        continue;
      }
      if (own_->files.size() >= own_->names.size() && !own_->members.empty()) {
        own_->file = {.name = kMembersImageName, .bytes = 0, .crc = {}};
        own_->pieces = std::make_unique<WholeImage>(std::exchange(own_->members, {}));
        continue;
      }
      if (own_->files.size() >= own_->names.size()) {
        for (const store::TableFile& table : own_->checkpoint.tables) {
          own_->files.push_back({.name = table.name, .bytes = table.bytes, .crc = table.crc});
        }
        std::ranges::sort(own_->files, {}, &SnapshotFile::name);
        own_->written = true;
        CommitOwnSnapshotIfDurable();
        return;
      }
      own_->file = {.name = own_->names[own_->files.size()], .bytes = 0, .crc = {}};
      own_->pieces = own_->checkpoint_images.empty()
                         ? machine_.BeginImage(own_->file.name)
                         : std::move(own_->checkpoint_images[own_->files.size()]);
      piece = own_->pieces->Next(kPieceBytes);
      if (own_->files.size() + 1 >= own_->checkpoint_images.size() ||
          piece.size() >= kSmallImageBytes || small_images.size() == kSmallImagesPerTurn) {
        break;  // also an empty image is a file
      }
      if (const std::string more = own_->pieces->Next(kPieceBytes); !more.empty()) {
        piece += more;
        break;
      }
      own_->bytes += piece.size();
      own_->files.push_back(
          {.name = own_->file.name, .bytes = piece.size(), .crc = ComputeCrc32c(piece)});
      own_->pieces.reset();
      small_images.emplace_back(own_->file.name, std::exchange(piece, {}));
      continue;
    }
    piece = own_->pieces->Next(kPieceBytes);
    if (piece.empty()) {
      own_->files.push_back(std::move(own_->file));
      own_->pieces.reset();
    }
  }
  const SnapshotId id = own_->id;
  const SteadyTime begun = clock_.SteadyNow();
  OnSnapshots<absl::StatusOr<SnapshotFile>>(
      [id, file = own_->file, piece = std::move(piece),
       small_images = std::move(small_images)](RaftDisk& disk) -> absl::StatusOr<SnapshotFile> {
        for (const auto& [name, image] : small_images) {
          RETURN_IF_ERROR(disk.WritePage(id, name, 0, image));
        }
        return disk.WritePiece(id, file, piece);
      },
      [this, id, begun](absl::StatusOr<SnapshotFile> file) {
        if (!own_.has_value() || own_->id != id) {
          return;  // an install came in between
        }
        if (!file.ok()) {
          EndOwnSnapshot(file.status());
          RemoveOldSnapshots();  // and what there is of this one
          return;
        }
        own_->bytes += file->bytes - own_->file.bytes;
        own_->file = *std::move(file);
        if (!own_->done.empty() || growth_.verdict() != GrowthRule::Verdict::kAllowed ||
            machine_.WantsCheckpoint()) {
          NextPiece();  // somebody waits, or the next one is already due
          return;
        }
        PostToOwnerAfter(kPieceRests * (clock_.SteadyNow() - begun), [this, id] {
          if (own_.has_value() && own_->id == id) {
            NextPiece();
          }
        });
      });
}

// The core takes a snapshot only of what it knows to be on our own disk; what is applied may run
// ahead of that.
void RaftLog::CommitOwnSnapshotIfDurable() {
  if (!own_.has_value() || !own_->written || own_->committing ||
      reports_.reported() < own_->id.index) {
    return;
  }
  own_->committing = true;
  const SnapshotId id = own_->id;
  OnSnapshots<absl::Status>(
      [id, files = own_->files](RaftDisk& disk) { return disk.CommitSnapshot(id, files); },
      [this, id](absl::Status status) {
        if (own_.has_value() && own_->id == id) {
          OwnSnapshotCommitted(status);
        }
      });
}

void RaftLog::OwnSnapshotCommitted(const absl::Status& status) {
  if (!status.ok()) {
    EndOwnSnapshot(status);
    RemoveOldSnapshots();
    return;
  }
  const SnapshotId id = own_->id;
  const uint32_t trailing = Trailing(id.index);
  ballast_craft_update update;
  const int result =
      ballast_craft_snapshot_taken(core_.get(), NowMs(), id.index, id.term, trailing, &update);
  snapshot_ = id;
  members_.TrimTo(id.index);
  CountSnapshotBytes(own_->files);
  const uint64_t trim = id.index - trailing;
  if (trim > log_.base_index()) {
    wal_queue_.emplace_back(WalTrim{.index = trim, .term = log_.TermAt(trim)});
    trim_write_ = write_next_;
    log_.TrimTo(trim);
  }
  LogEvent(LogLevel::kInfo, "raft.snapshot_taken",
           {{"index", id.index}, {"images", own_->files.size()}});
  EndOwnSnapshot(absl::OkStatus());
  Took(result, update, {});
  RemoveOldSnapshots();
}

void RaftLog::EndOwnSnapshot(const absl::Status& status) {
  if (!own_.has_value()) {
    return;
  }
  if (!status.ok()) {
    LogEvent(LogLevel::kWarning, "raft.snapshot_ended", {{"error", status.ToString()}});
    bytes_since_snapshot_ += own_->log_bytes;
    if (!absl::IsResourceExhausted(status) && !absl::IsAborted(status)) {
      ProbeDisk();
    }
  }
  if (!status.ok() || growth_.verdict() != GrowthRule::Verdict::kAllowed) {
    // A disk that stays full is not to be busy with snapshots all the time.
    const SteadyTime now = clock_.SteadyNow();
    next_snapshot_ = now + std::max(kSnapshotPauseMin, 10 * (now - own_->begun));
  }
  std::vector<absl::AnyInvocable<void(absl::Status)>> waiting = std::move(own_->done);
  own_.reset();
  for (auto& done : waiting) {
    PostToOwner([status, done = std::move(done)]() mutable { done(status); });
  }
}

// How many entries up to the snapshot stay in the log, for followers that lack only a few, and for
// those that fetch an older snapshot: they go on from there.
uint32_t RaftLog::Trailing(uint64_t snapshot) const {
  if (IsLone() && members().members.size() == 1) {
    return 0;
  }
  uint64_t fetched = snapshot;
  for (const auto& [id, until] : leases_) {
    if (until > clock_.SteadyNow()) {
      fetched = std::min(fetched, id.index);
    }
  }
  uint32_t kept = 0;
  uint64_t bytes = 0;
  while (log_.Has(snapshot - kept)) {
    bytes += log_.At(snapshot - kept).bytes();
    const bool trails =
        kept < options_.trailing_entries_max && bytes <= options_.trailing_bytes_max;
    if (!trails && (snapshot - kept <= fetched ||
                    bytes > kFetchedTrailingFactor * options_.trailing_bytes_max)) {
      break;
    }
    ++kept;
  }
  return kept;
}

void RaftLog::RemoveOldSnapshots() {
  std::vector<SnapshotId> kept = {snapshot_};
  const SteadyTime now = clock_.SteadyNow();
  std::erase_if(leases_, [&](const auto& lease) { return lease.second <= now; });
  for (const auto& [id, until] : leases_) {
    kept.push_back(id);
  }
  if (own_.has_value()) {
    kept.push_back(own_->id);
  }
  std::set<std::string> incoming;
  if (fetch_.has_value()) {
    kept.push_back(fetch_->id);
    for (size_t i = 0; fetch_->manifest.has_value() && i < fetch_->manifest->files.size(); ++i) {
      incoming.insert(fetch_->manifest->files[i].name);
    }
  }
  if (installing_) {
    kept.push_back(installing_id_);
    for (const SnapshotFile& file : install_files_) {
      incoming.insert(file.name);
    }
  }
  RemoveFiles([kept, incoming](RaftDisk& disk) { return disk.RemoveSnapshotsBut(kept, incoming); });
}

void RaftLog::RemoveFiles(absl::AnyInvocable<absl::Status(RaftDisk&)> remove) {
  ++removing_;
  OnSnapshots<absl::Status>(std::move(remove), [this](const absl::Status& status) {
    if (!status.ok()) {  // costs space only; the next snapshot or start tries again
      LogWarning("raft.files_not_removed", {{"error", status.ToString()}});
      ProbeDisk();
    }
    --removing_;
    CheckRoom();
  });
}

void RaftLog::ReadSnapshot(FetchRequest request, PageCallback done) {
  if (request.snapshot.index == 0) request.snapshot = snapshot_;
  leases_[request.snapshot] = clock_.SteadyNow() + options_.fetch_lease;
  OnSnapshots<absl::StatusOr<SnapshotStore::Page>>(
      [request, bytes = options_.fetch_page_bytes](RaftDisk& disk) {
        return disk.snapshots.ReadPage(request.snapshot, request.name, request.offset, bytes);
      },
      [this, id = request.snapshot,
       done = std::move(done)](absl::StatusOr<SnapshotStore::Page> read) mutable {
        if (!read.ok()) leases_.erase(id);
        done(id, std::move(read));
      });
}

void RaftLog::OnFetchRequest(NodeId from, const FetchRequest& request) {
  if (fetches_served_ >= kFetchesServedMax) {
    return;
  }
  ++fetches_served_;
  ReadSnapshot(request, [this, from, number = request.request](
                            SnapshotId, absl::StatusOr<SnapshotStore::Page> read) {
    --fetches_served_;
    FetchPage page{.request = number, .gone = !read.ok(), .file_bytes = 0, .data = {}};
    if (read.ok()) {
      page.file_bytes = read->file_bytes;
      page.data = std::move(read->data);
    }
    Send(from, RaftMessage::Of(std::move(page)));
  });
}

// Taking over a leader's snapshot. Its files are fetched while the leader's message is held back
// from the core, which would otherwise stop voting and could not give up: afterwards the install
// itself takes milliseconds.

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
  LogEvent(LogLevel::kInfo, "raft.fetch", {{"from", from.value()}, {"index", id.index}});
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
  PostToOwnerAfter(retry, [this, request = fetch_->request] { FetchTimer(request); });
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
  LogEvent(LogLevel::kWarning, "raft.fetch_ended",
           {{"index", fetch_->id.index}, {"reason", std::string(why)}});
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
      PostToOwnerAfter(options_.fetch_retry, [this, id = fetch_->id] {
        if (failed_.ok() && fetch_.has_value() && fetch_->id == id) {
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
  LogEvent(LogLevel::kInfo, "raft.installed", {{"index", snapshot_.index}});
  ballast_craft_update update;
  const int result = ballast_craft_snapshot_installed(core_.get(), NowMs(), snapshot_.index,
                                                      snapshot_.term, &update);
  Took(result, update, {});
  RemoveOldSnapshots();
}

}  // namespace ballast
