// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/env/files/file_system.h"
#include "common/raft/level_rules.h"
#include "common/raft/log/craft_shim.h"
#include "common/raft/log/election_pace.h"
#include "common/raft/log/raft_message.h"
#include "common/raft/membership.h"
#include "common/raft/membership_rules.h"
#include "common/raft/replicated_log.h"
#include "common/raft/state_machine.h"
#include "common/raft/storage/log_cache.h"
#include "common/raft/storage/raft_disk.h"
#include "common/raft/storage/voter_entry.h"
#include "common/raft/transport.h"
#include "common/types/ids.h"
#include "common/types/limits.h"

namespace ballast {

// Reads of one leadership on their way: new -> in the round being confirmed -> confirmed, waiting
// for their index to be applied. One round at a time, so that calls which wait share it. Pure.
class ReadRounds {
 public:
  using Callback = ReplicatedLog::ReadCallback;

  void Add(Callback done) { new_.push_back(std::move(done)); }
  size_t size() const { return new_.size() + round_.size() + confirmed_count_; }

  // True if a round may start: reads wait for one and none is under way.
  bool WantsRound() const { return !new_.empty() && round_.empty(); }

  // The new reads become the round with this number; they may see what `commit` says.
  void StartRound(uint64_t number, uint64_t commit) {
    round_ = std::move(new_);
    new_.clear();
    number_ = number;
    commit_ = commit;
  }
  // Number of the round under way; 0 if none is.
  uint64_t number() const { return round_.empty() ? 0 : number_; }

  // The round is confirmed: this node led when it started.
  void Confirm() {
    confirmed_count_ += round_.size();
    confirmed_.push_back({.commit = commit_, .reads = std::move(round_)});
    round_.clear();
  }

  // Takes up to `max` of the confirmed reads that may be answered once `applied` is applied, oldest
  // first.
  std::vector<Callback> TakeServable(uint64_t applied, size_t max = ~size_t{0}) {
    std::vector<Callback> served;
    while (!confirmed_.empty() && confirmed_.front().commit <= applied && served.size() < max) {
      Confirmed& round = confirmed_.front();
      while (round.taken < round.reads.size() && served.size() < max) {
        served.push_back(std::move(round.reads[round.taken++]));
      }
      if (round.taken == round.reads.size()) {
        confirmed_.pop_front();
      }
    }
    confirmed_count_ -= served.size();
    return served;
  }

  // Takes them all, for refusal.
  std::vector<Callback> TakeAll() {
    std::vector<Callback> all = TakeServable(~uint64_t{0});
    for (std::vector<Callback>* some : {&round_, &new_}) {
      for (Callback& done : *some) {
        all.push_back(std::move(done));
      }
      some->clear();
    }
    return all;
  }

 private:
  std::vector<Callback> new_;
  std::vector<Callback> round_;
  uint64_t number_ = 0;
  uint64_t commit_ = 0;
  struct Confirmed {
    uint64_t commit = 0;  // what they wait for
    std::vector<Callback> reads;
    size_t taken = 0;
  };
  std::deque<Confirmed> confirmed_;
  size_t confirmed_count_ = 0;
};

// Which entries the core may be told are durable: the highest index of a finished write whose
// entries are still those in the log. Getting this wrong acknowledges entries that are not on
// disk. Pure.
class WriteReports {
 public:
  // The core counts everything up to `index` as durable: at the start, and after an install.
  void Restart(uint64_t index) {
    writes_.clear();
    reported_ = index;
    installing_ = false;
  }

  // Entries first..last are to be written by `write`; they replace whatever was at `first` and
  // behind it, also in writes that are under way. Writes are numbered upwards.
  void Queue(uint64_t write, uint64_t first, uint64_t last) {
    for (Write& w : writes_) {
      if (w.report_to >= first) {
        w.report_to = first > w.first ? first - 1 : 0;
      }
    }
    reported_ = std::min(reported_, first - 1);
    writes_.push_back({.number = write, .first = first, .report_to = last});
  }

  // The log is dropped; nothing is reported until Restart.
  void StartInstall() {
    writes_.clear();
    reported_ = 0;
    installing_ = true;
  }

  // All writes up to number `write` are durable: the index to report now, if any.
  std::optional<uint64_t> Done(uint64_t write) {
    uint64_t index = 0;
    while (!writes_.empty() && writes_.front().number <= write) {
      index = std::max(index, writes_.front().report_to);
      writes_.pop_front();
    }
    if (installing_ || index <= reported_) {
      return std::nullopt;
    }
    reported_ = index;
    return index;
  }

  uint64_t reported() const { return reported_; }

 private:
  struct Write {
    uint64_t number = 0;
    uint64_t first = 0;
    uint64_t report_to = 0;  // 0: nothing of it is left
  };
  std::deque<Write> writes_;
  uint64_t reported_ = 0;
  bool installing_ = false;
};

struct StoredLog;
using ImageRewriter = std::function<absl::StatusOr<std::string>(std::string image)>;

struct RaftLogOptions {
  std::string cluster_id;      // 1..36 bytes
  GroupId group;               // 0 for shardctl's own log
  NodeId self;                 // one of `voters`
  std::vector<NodeId> voters;  // as formatted: 1, 3 or 5, the same on each of them
  std::string folder;          // of the log alone; exists (its parents do, for Format)
  uint64_t seed = 0;           // differs per node and per start

  // A spare: `voters` is only `self`, and the log is empty until a leader adds this node.
  bool joined = false;
  uint32_t shard_count = 0;                 // a node is not admitted by a leader with another count
  std::map<NodeId, std::string> addresses;  // of `voters`, as formatted
  std::string advertise;                    // this node's address; empty: the membership's

  // A follower that hears nothing for 1..2 election timeouts stands for election. The heartbeat
  // interval must be well below the election timeout, which delays lengthen (election_pace.h).
  absl::Duration election_timeout = absl::Milliseconds(150);
  absl::Duration heartbeat_interval = absl::Milliseconds(30);
  // When a leader offers its snapshot again; costs one small message, as members fetch outside the
  // core. The core would wait so long after it took a newer one in the meantime.
  absl::Duration install_timeout = absl::Seconds(2);

  uint32_t inflight_entries_max = 4096;       // sent to one follower and unacknowledged
  size_t proposals_max = 16384;               // waiting for their result; also reads
  uint64_t proposal_bytes_max = MiB(64);      // of those
  uint64_t snapshot_log_bytes = MiB(64);      // applied since the last, then the next; likewise
  uint32_t trailing_entries_max = 8192;       // kept behind a snapshot for slow followers
  uint64_t trailing_bytes_max = MiB(16);      // likewise
  uint64_t segment_bytes = kLogSegmentBytes;  // of the write-ahead log; less on small disks
  absl::Duration apply_slice = absl::Milliseconds(1);  // longest run of applying in one turn
  uint32_t apply_slice_entries_max = 1024;             // likewise
  size_t fetch_page_bytes = kSnapshotPageBytesMax;     // 1..kSnapshotPageBytesMax
  absl::Duration fetch_retry = absl::Milliseconds(200);
  absl::Duration fetch_lease = absl::Seconds(30);  // a snapshot someone fetches is kept so long

  absl::Duration room_check = absl::Seconds(1);  // how often to look at the disk's room
  bool waits_for_room = true;  // when even the reserve is used up; false: that is a failure, too

  // Called once, on the executor, when the disk failed or the log was found damaged: this member
  // takes part no more. A process has nothing better to do than to stop. Null: logged only.
  std::function<void(const absl::Status&)> on_failure;
  // Called on the executor when growth is refused for want of room (false), and when no longer.
  std::function<void(bool)> on_room;
  // Whether the member at an address has disk space; may block. A leader without any hands over to
  // such a voter. Null: it stays the leader.
  std::function<bool(const std::string&)> has_room_at;

  // The highest feature level that the machine can apply. A higher level or an unknown command in the
  // log is a failure (on_failure). Below kFeatureLevelBase, it acts as a member of an older release.
  FeatureLevel feature_level_supported = kFeatureLevelSupported;
  bool raises_feature_level = true;  // beyond kFeatureLevelBase; false: for offline tools
  // Converts the member's directory once the log is found intact, before it is written to. May be null.
  std::function<absl::Status(FileSystem&)> migrate_directory;
  std::function<absl::Status(FileSystem&)> mark_membership_format;  // for FormatMarker; may be null
  store::TableRepairer repair_table;  // null: the disk has no other copies
  // The recurring scheduling delay of this process. May be null.
  std::function<absl::Duration()> process_delay;
};

// ReplicatedLog on the consensus core, this folder's write-ahead log, snapshots and messages.
//
// Guarantees: as ReplicatedLog. A command is acknowledged only after a majority has it on disk;
// nothing is sent before the term or vote it relies on is on disk.
// Concurrency: Open blocks and may run anywhere; afterwards all methods, and the destructor, on
// `owner`. The write-ahead log's work runs on `disk`, that of snapshots on `snapshots`: serial, and
// other executors (or simulated ones), which may be one. A callback must not destroy the log.
// Lifetime: everything passed by reference must outlive the log; both must be destroyed (or
// idle) before `owner` is.
// Failure: a failed write or sync, or damage found later, ends this member's part: see on_failure.
// A full disk does not: a reserve (a file that takes as much room as the next snapshot may need, and
// some for the log) is kept while there is room; see room(). When even that is used up, writes wait.
class RaftLog final : public ReplicatedLog {
 public:
  // Makes an empty log in options.folder, to be done once on each voter before the first Open. A
  // directory that replaces a lost one stays silent until it is safe (voter_entry.h).
  // ALREADY_EXISTS: there is one. INVALID_ARGUMENT: impossible options.
  static absl::Status Format(FileSystem& fs, const RaftLogOptions& options);

  // Recovers and starts. `machine` must be in its state before index 1; it is restored from the
  // newest snapshot here, entries are applied later on `owner`.
  // Makes the log of a lone voter, whose newest snapshot holds all of it and which is not open, that of
  // a voter of a larger group, which it founds when the others are there (voter_entry.h). After a
  // crash: again. FAILED_PRECONDITION: something is not in a snapshot.
  static absl::Status Grow(FileSystem& fs, const RaftLogOptions& lone, const RaftLogOptions& grown);

  // NOT_FOUND: not formatted. INVALID_ARGUMENT: impossible options. FAILED_PRECONDITION: of
  // another cluster, group or set of voters. DATA_LOSS: damaged; the text says what.
  static absl::StatusOr<std::unique_ptr<RaftLog>> Open(RaftLogOptions options, Clock& clock,
                                                       Executor& owner, Executor& disk,
                                                       Executor& snapshots, FileSystem& fs,
                                                       RaftTransport& transport,
                                                       StateMachine& machine);
  ~RaftLog() override;

  // The latest membership in a log that is not open. Changes nothing. Errors: as Open.
  static absl::StatusOr<Membership> ReadMembership(FileSystem& fs, const RaftLogOptions& options);
  // What OwnAddress will return once that log is open.
  static absl::StatusOr<std::string> ReadOwnAddress(FileSystem& fs, const RaftLogOptions& options);

  // Applies every entry of a log that is not open to `machine`, which must be in its state before
  // index 1 and keep no tables. Changes no file. Errors: as Open.
  static absl::Status ReadState(FileSystem& fs, const RaftLogOptions& options,
                                StateMachine& machine);

  // Makes this node the only member, with every entry of its log applied to `machine`, which must be
  // in its state before index 1. The log, which must not be open, continues at a much higher index
  // and term. Durable on return; repeat it after a crash.
  // FAILED_PRECONDITION: the node has never received anything. Other errors: as Open.
  // `rewrite`, unless null, replaces each of the machine's images.
  static absl::Status ForceLoneVoter(FileSystem& fs, const RaftLogOptions& options,
                                     StateMachine& machine, const ImageRewriter& rewrite = nullptr);

  void Propose(std::string command, ProposeCallback done) override;
  void ReadBarrier(ReadCallback done) override;
  State state() const override;
  Room room() const override;
  void SetRoleObserver(RoleObserver observer) override;
  // Also UNAVAILABLE if the log failed, ABORTED if a leader's snapshot came in between.
  void TakeSnapshot(absl::AnyInvocable<void(absl::Status)> done) override;

  // A page of a snapshot, which is then kept for a while. Index 0 means the newest.
  using PageCallback = absl::AnyInvocable<void(SnapshotId, absl::StatusOr<SnapshotStore::Page>)>;
  void ReadSnapshot(FetchRequest request, PageCallback done);

  // Asks another voter, the best one if none is named, to take over, for planned stops. Nothing
  // happens if this node does not lead, or one is waited for already. Proposals wait until a voter has the
  // whole log, and are refused until that one leads: one election timeout each at most.
  void TransferLeadership(NodeId to = NodeId());

  // Implements ChangeMembers of protos/membership_service.proto; `done` gets the version. It does
  // not confirm the leadership for a change that is already in effect.
  using ChangeCallback = absl::AnyInvocable<void(absl::StatusOr<uint64_t>)>;
  void ChangeMembers(const v1::ChangeMembersRequest& request, ChangeCallback done);
  const Membership* membership() const override;
  v1::GetMembersResponse DescribeMembers() const;
  // The address under which this node expects to be called.
  std::string OwnAddress() const;
  // One observer. Called soon after DescribeMembers or OwnAddress may have changed.
  void SetMembersObserver(absl::AnyInvocable<void()> observer);

 private:
  struct Proposal {
    Payload command;
    ProposeCallback done;
  };
  struct Waiting {  // submitted
    uint64_t index = 0;
    uint64_t term = 0;
    size_t bytes = 0;
    ProposeCallback done;
  };
  struct HeldMessage {
    uint64_t write = 0;  // sent once this write is durable
    NodeId to;
    std::string bytes;
  };
  struct Peer {
    ReadContext echo;        // the newest that it asked and we could confirm
    ReadContext echo_sent;   // the last one sent
    uint64_t confirmed = 0;  // its newest echo to us in this leadership

    uint64_t incarnation = 0;  // of the folder that speaks for it; 0: not heard yet
    DirectorySuccession directories;
    uint64_t heard_ms = 0;
    bool told_twice = false;
    // In this leadership: the last entry it acknowledged, and whether its folder is a new one since.
    uint64_t acknowledged = 0;
    bool replaced = false;

    uint64_t entered = 0;  // the incarnation that last took part in the consensus
    // In this leadership.
    std::optional<uint64_t> responded_ms;
    CatchUpRounds rounds;
    uint64_t sent = 0;             // the last entry sent since it last rejected any
    uint64_t admitting = 0;        // the incarnation that waits for admission_index
    uint64_t admission_index = 0;  // to be committed
  };
  // Their constructors are spelled out because clang 14 takes no default member initialisers of a
  // nested class for a std::optional in the class around it.
  struct OwnSnapshot {
    OwnSnapshot() {}
    SnapshotId id;
    std::vector<std::string> names;
    // Of a checkpoint: the images, in the order of names, and the tables.
    std::vector<std::unique_ptr<ImagePieces>> checkpoint_images;
    store::Checkpoint checkpoint;
    std::vector<SnapshotFile> files;      // written so far, in the order of names
    std::unique_ptr<ImagePieces> pieces;  // of the next one; null: not begun
    SnapshotFile file;                    // that one as far as it is written
    uint64_t bytes = 0;                   // written of all
    std::string members;                  // the members image; empty: none, or begun
    bool written = false;                 // all of them
    bool committing = false;
    SteadyTime begun;
    uint64_t log_bytes = 0;  // logged between the last snapshot and this
    std::vector<absl::AnyInvocable<void(absl::Status)>> done;
  };
  struct Fetch {  // of a snapshot that a leader wants us to install
    Fetch() {}
    NodeId source;
    CoreMessage install;  // its message, held back until all files are here
    SnapshotId id;
    std::optional<SnapshotManifest> manifest;
    std::string manifest_data;
    size_t file = 0;      // in manifest->files
    uint64_t offset = 0;  // of the next page, in the manifest or in that file
    uint64_t request = 0;
    int silent_tries = 0;
    bool writing = false;
  };
  struct CoreDeleter {
    void operator()(ballast_craft* core) const { ballast_craft_destroy(core); }
  };
  struct Recovered {
    std::unique_ptr<RaftDisk> disk;
    WalReplay replay;
    SnapshotId snapshot;
    std::vector<SnapshotFile> files;
    VoterRecord voter;
    MembershipHistory members;
  };

  RaftLog(RaftLogOptions options, Clock& clock, Executor& owner, Executor& disk,
          Executor& snapshots, RaftTransport& transport, StateMachine& machine);

  // --- raft_log_open.cc ---
  static absl::Status Validate(const RaftLogOptions& options);
  // On a small disk the log must not take most of it.
  static RaftLogOptions FitToDisk(FileSystem& fs, RaftLogOptions options);
  static ballast_craft_config CoreConfig(const RaftLogOptions& options);
  absl::StatusOr<Recovered> Recover(FileSystem& fs, const RaftLogOptions& options,
                                    const std::string& configuration);
  static void GiveTables(const RaftLogOptions& options, RaftDisk& disk, StateMachine& machine);
  absl::Status RestoreSnapshot(SnapshotStore& snapshots, const SnapshotManifest& manifest);
  static absl::StatusOr<StoredLog> ReadStored(FileSystem& fs, const RaftLogOptions& options);
  // What the log's own snapshots and entry 1 must name; empty for a spare.
  static std::string FormattedConfiguration(const RaftLogOptions& options);
  // Starts the core with what the disk says.
  void Begin();
  static uint64_t IncarnationOf(const RaftLogOptions& options) {
    return std::max<uint64_t>(options.seed, 1);
  }

  // --- raft_log.cc: proposals, applying, roles ---
  void Enqueue(std::string command, ProposeCallback done);
  void Schedule();
  void RunTurn();
  void HandOver();
  void SubmitQueued();
  void ScheduleApply();
  void ApplySlice();
  void ApplyOne(uint64_t index);
  void RoleMayHaveChanged(const ballast_craft_update& update);
  void TellRole();
  bool Leads() const { return core_state_ == BALLAST_CRAFT_LEADER && failed_.ok(); }
  bool LeadsCaughtUp() const { return Leads() && applied_ >= floor_ && hard_write_ <= write_done_; }
  bool LeadsReady() const { return LeadsCaughtUp() && level_ >= BaseLevel(); }
  void DropClients(const absl::Status& submitted, const absl::Status& queued);
  void ServeReads();
  void StartReadRound();
  void Fail(const absl::Status& status);
  // Runs on the owner unless the log is gone by then.
  void PostToOwner(absl::AnyInvocable<void()> task);
  void PostToOwnerAfter(absl::Duration delay, absl::AnyInvocable<void()> task);
  // Logs with the group and the node before `fields`.
  void LogEvent(LogLevel level, absl::string_view event, absl::Span<const LogField> fields) const;
  // `work` runs on the disk executor, then `done` with its result on the owner.
  template <typename Result>
  void OnDisk(absl::AnyInvocable<Result(RaftDisk&)> work, absl::AnyInvocable<void(Result)> done) {
    RunOn(disk_executor_, std::move(work), std::move(done));
  }
  // The same for all but the write-ahead log, which must not wait for it.
  template <typename Result>
  void OnSnapshots(absl::AnyInvocable<Result(RaftDisk&)> work,
                   absl::AnyInvocable<void(Result)> done) {
    RunOn(snapshot_executor_, std::move(work), std::move(done));
  }
  template <typename Result>
  void RunOn(Executor& executor, absl::AnyInvocable<Result(RaftDisk&)> work,
             absl::AnyInvocable<void(Result)> done);

  // --- raft_log_step.cc: the core's events and what they demand ---
  uint64_t NowMs() const { return absl::ToInt64Milliseconds(clock_.SteadyNow().SinceOrigin()); }
  void Took(int result, const ballast_craft_update& update, std::vector<LogEntry> entries);
  void TookEntries(const ballast_craft_update& update, std::vector<LogEntry> entries);
  void SendCore(const ballast_craft_message& message);
  bool IsSilent(NodeId id);
  void Send(NodeId to, RaftMessage message);
  void Release();
  void WriteIfIdle();
  void WriteBatch(uint64_t write, std::shared_ptr<const std::vector<WalRecord>> records);
  void Wrote(uint64_t write, const absl::Status& status, uint64_t syncs);
  // Background work (reserve, snapshots, removals) tolerates errors. After one, this finds out
  // whether the whole disk has failed, which an idle log would not notice otherwise.
  void ProbeDisk();
  void ArmTimer(uint64_t deadline_ms);
  void StartTimer(uint64_t at_ms);
  void OnTimer();
  void AdaptElectionTimeout(uint64_t now_ms);
  void OnEnvelope(NodeId from, const std::string& bytes);
  void OnCore(NodeId from, CoreMessage message);
  void OnContexts(NodeId from, const RaftMessage& message);

  // --- raft_log_entry.cc ---
  static constexpr absl::Duration kTellMissingAfter = absl::Seconds(3);
  void BeginEntry();
  void AskToEnter();
  void OnEntryQuestion(NodeId from, uint64_t incarnation);
  void OnEntryAnswer(NodeId from, const EntryAnswer& answer);
  void Enter(const EntryDecision& decision);
  LogEnd OwnEnd() const;
  // This voter entered again and its log does not yet reach as far as it counts.
  bool BelowFloor() const;
  // Whether the sender is listened to as that voter.
  bool SpeaksFor(Peer& peer, NodeId id, const RaftMessage& message);
  void CheckAcknowledged(NodeId from, const ballast_craft_message& result);
  void OnLostNotice(NodeId from, const ReadContext& asks, const LostNotice& notice);

  // --- raft_log_members.cc ---
  const Membership& members() const { return members_.latest(); }
  bool IsLone() const { return members().IsLoneVoter(options_.self); }
  bool ChangeInFlight() const {
    return members().version > std::max(committed_, kFormattedVersion);
  }
  bool WasRemoved() const { return removal_.version > members().version; }
  uint64_t ElectionMs() const { return absl::ToInt64Milliseconds(election_timeout_); }
  MemberProgress Progress() const;
  // Whether the log allows a change now. It may need an entry of this term first.
  absl::Status CheckChangeAllowed() const;
  bool CommittedInTerm() const { return log_.TermAt(committed_) == core_term_; }
  // `done` gets the entry's result, as for a proposal. They return its index; 0: it was refused.
  uint64_t SubmitMembership(Membership next, ProposeCallback done);
  uint64_t SubmitBarrier(ProposeCallback done);
  uint64_t SubmitOwnEntry(const Membership& for_core, LogEntry entry, ProposeCallback done);
  // Makes the core forget what this member has acknowledged.
  void ResetProgress(NodeId node);
  // The changes that a leader makes by itself.
  void MaintainMembers();
  // Follows the entries from `first` on, which have just replaced any earlier ones.
  void TookChanges(uint64_t first, bool follows);
  // `own_address`: in the membership before.
  void MembersChanged(const std::string& own_address);
  void TellCoreMembers();
  void TellRoutes();
  void TellMembers();
  // How many entries of an APPEND its receiver may get now.
  uint32_t SendableEntries(const ballast_craft_message& append) const;
  // Null if the node cannot be a peer.
  Peer* PeerFor(NodeId node);
  // Whether the core may see the message. Notifies a removed sender.
  bool Accepts(NodeId from, const CoreMessage& message);
  void OnRemovalNotice(const RemovalNotice& notice);

  // --- raft_log_admission.cc ---
  void OnAdmissionRequest(NodeId from, uint64_t incarnation, const AdmissionRequest& request);
  void SendAdmission(NodeId to);
  void OnAdmission(NodeId from, const Admission& admission);
  bool IsFounder(NodeId node, uint64_t incarnation) const;

  // --- raft_log_level.cc ---
  FeatureLevel BaseLevel() const {
    return std::min(kFeatureLevelBase, options_.feature_level_supported);
  }
  // Repeats while this member leads `term` and supports more than the group's level.
  void PollLevels(uint64_t term);
  void OnLevelQuery(NodeId from, const LevelQuery& query);
  void OnLevelReport(NodeId from, const LevelReport& report);
  void MaybeRaiseLevel();
  // Both handle level records and pass everything else to the machine.
  absl::StatusOr<std::string> ApplyCommand(uint64_t index, absl::string_view command);
  absl::Status RestoreImage(const std::string& name, absl::string_view image);

  // --- raft_log_snapshot.cc ---
  // Nothing stands in the way of a snapshot now, and it would hold something new.
  bool CanSnapshot() const;
  void MaybeSnapshot();
  void StartSnapshot();
  void WriteCheckpoint(MachineCheckpoint checkpoint);
  void CountSnapshotBytes(const std::vector<SnapshotFile>& files);
  void NextPiece();
  void CommitOwnSnapshotIfDurable();
  void OwnSnapshotCommitted(const absl::Status& status);
  void EndOwnSnapshot(const absl::Status& status);
  uint32_t Trailing(uint64_t snapshot) const;
  void RemoveOldSnapshots();
  void RemoveFiles(absl::AnyInvocable<absl::Status(RaftDisk&)> remove);
  void OnFetchRequest(NodeId from, const FetchRequest& request);

  // --- raft_log_install.cc ---
  void OnInstall(NodeId from, CoreMessage message);
  void RequestPage();
  void SendRequest();
  void FetchTimer(uint64_t request);
  void OnFetchPage(NodeId from, const FetchPage& page);
  void OnManifestPage(const FetchPage& page);
  void OnImagePage(const FetchPage& page);
  void FetchNextFile();
  void FetchTableIfMissing();
  void EndFetch(absl::string_view why);
  void StepInstall();
  void StartInstall(SnapshotId id);
  void CommitInstall();
  void LoadImage(size_t file);
  void Installed();

  // --- raft_log_room.cc ---
  uint64_t log_reserve_bytes() const { return options_.segment_bytes / 4; }
  uint64_t ReserveNeeded() const;
  void RoomTimer();
  void CheckRoom();
  void SawRoom(const DiskRoom& room);
  void TellRoom(bool has_room);
  void HandOverIfFull();
  bool Compacting() const;
  // Nothing could be written, so nothing is lost: `again` tries it once more after a while.
  void WaitForRoom(const absl::Status& status, absl::AnyInvocable<void()> again);
  absl::Status MetadataFull(uint64_t lacking_bytes) const;

  const RaftLogOptions options_;
  Clock& clock_;
  Executor& owner_;
  Executor& disk_executor_;
  Executor& snapshot_executor_;
  RaftTransport& transport_;
  StateMachine& machine_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::shared_ptr<RaftDisk> disk_;  // used by tasks on the two executors only

  std::unique_ptr<ballast_craft, CoreDeleter> core_;
  absl::Status failed_;
  // Relations: snapshot_.index <= applied_ <= committed_ <= log_.last_index(), but for an install.
  LogCache log_;
  uint64_t committed_ = 0;
  uint64_t applied_ = 0;
  int core_state_ = BALLAST_CRAFT_FOLLOWER;
  uint64_t core_term_ = 0;
  // The leader last heard of, and when: the core goes on naming it after the term has changed.
  struct {
    NodeId leader;
    uint64_t term = 0;
  } followed_;
  uint64_t floor_ = 0;              // a leader answers reads once it has applied this
  uint64_t vote_ = 0;               // as the disk had it before the core began
  std::map<uint64_t, Peer> peers_;  // by node id: the other members, and whoever else was heard

  // Membership.
  MembershipHistory members_;
  Membership removal_;             // the newest committed one that is known to lack this node
  std::string advertise_;          // options_.advertise, until this node's address is changed
  bool address_unlogged_ = false;  // members() has this node's address, but the log does not
  uint64_t elected_ms_ = 0;
  absl::AnyInvocable<void()> members_observer_;
  bool members_tell_scheduled_ = false;

  // A hand-over that somebody asked for and nobody can take on yet: until then at most; 0: none.
  NodeId hand_over_to_;
  uint64_t hand_over_until_ms_ = 0;

  // Entering the group.
  VoterRecord voter_;
  bool begun_ = false;               // the core has had its first event
  std::optional<VoterEntry> entry_;  // while we ask
  bool entering_ = false;            // while the answer is written
  SteadyTime asking_since_;
  bool told_missing_ = false;
  mutable bool below_floor_ = true;  // until seen otherwise

  // Writes. Numbers count batches; wal_queue_ is batch write_next_.
  std::vector<WalRecord> wal_queue_;
  uint64_t write_next_ = 1;
  bool write_in_flight_ = false;
  uint64_t write_done_ = 0;
  uint64_t hard_write_ = 0;  // batch that has the newest term and vote
  WriteReports reports_;
  std::deque<HeldMessage> held_;
  uint64_t wal_syncs_ = 0;

  // Clients.
  bool turn_scheduled_ = false;
  bool apply_scheduled_ = false;
  std::deque<Proposal> queued_;
  std::deque<Waiting> waiting_;
  // Last index of the newest submission. Until it is committed, what is proposed gathers for the next: each
  // costs every member a message, a write and an answer, however many entries it has.
  uint64_t submitted_ = 0;
  uint64_t client_bytes_ = 0;  // of queued_ and waiting_
  ReadRounds reads_;
  uint64_t context_ = 0;  // number of the newest read context; never falls
  RoleObserver observer_;
  State told_;

  // Feature level.
  FeatureLevel level_ = 0;
  FeatureLevel level_in_flight_ = 0;  // proposed by this member; 0: none
  LevelPoll level_poll_;
  uint64_t polled_term_ = 0;  // of the reports in level_poll_
  uint64_t warned_term_ = 0;

  // Timer.
  uint64_t deadline_ms_ = 0;
  uint64_t armed_ms_ = 0;  // 0: not armed
  Executor::TimerId timer_ = 0;
  bool grace_given_ = false;
  ElectionPace pace_{options_.election_timeout, options_.heartbeat_interval};
  absl::Duration election_timeout_ = options_.election_timeout;  // as the core has it

  // Snapshots.
  SnapshotId snapshot_;  // newest that the core knows
  std::vector<SnapshotFile> install_files_;
  std::string install_configuration_;
  std::string install_members_;  // the members image; empty: there is none
  uint64_t snapshot_bytes_ = 0;  // of its images
  uint64_t table_bytes_ = 0;     // of its tables
  // A member's own share of options_.snapshot_log_bytes: not all are to write one at a time.
  uint64_t snapshot_log_bytes_ = 0;
  uint64_t bytes_since_snapshot_ = 0;
  SteadyTime next_snapshot_;  // not before
  std::optional<OwnSnapshot> own_;
  std::map<SnapshotId, SteadyTime> leases_;
  int fetches_served_ = 0;  // at this moment
  std::optional<Fetch> fetch_;
  uint64_t next_request_ = 1;
  bool installing_ = false;  // between the core's demand and its completion
  SnapshotId installing_id_;
  uint64_t install_write_ = 0;  // batch with the RESET record; 0: not queued yet

  // Room on the disk.
  GrowthRule growth_;
  Room room_;
  bool checking_room_ = false;
  bool check_room_again_ = false;
  uint64_t bytes_since_check_ = 0;  // applied
  bool stalled_ = false;            // a write waits for room
  bool told_room_ = true;
  bool seeking_room_ = false;
  bool others_full_ = false;  // no other voter had space at the last look
  uint64_t trim_write_ = 0;   // batch with the newest TRIM record, while it is not written
  int removing_ = 0;          // removals of old snapshots that are under way
};

template <typename Result>
void RaftLog::RunOn(Executor& executor, absl::AnyInvocable<Result(RaftDisk&)> work,
                    absl::AnyInvocable<void(Result)> done) {
  executor.Post([disk = disk_, alive = alive_, &owner = owner_, work = std::move(work),
                 done = std::move(done)]() mutable {
    Result result = work(*disk);
    owner.Post(
        [alive = std::move(alive), done = std::move(done), result = std::move(result)]() mutable {
          if (*alive) {
            done(std::move(result));
          }
        });
  });
}

}  // namespace ballast
