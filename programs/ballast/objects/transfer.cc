// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/objects/transfer.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <map>
#include <memory>
#include <ranges>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/synchronization/mutex.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/media_types.h"
#include "client/health/findings.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/env/optional_thread.h"
#include "common/env/sockets/local_socket.h"
#include "common/types/error.h"
#include "common/types/objects/buckets.h"
#include "programs/ballast/objects/large_files.h"
#include "programs/ballast/objects/local_files.h"
#include "programs/ballast/objects/s3_names.h"
#include "programs/ballast/output/json_output.h"
#include "programs/ballast/output/progress_bar.h"
#include "programs/ballast/output/text_output.h"

namespace ballast::client {
namespace {

// Many small writes share one sync of the store's disks.
constexpr size_t kSmallFilesInFlight = 64;
constexpr uint64_t kSmallFileBytesMax = MiB(4);
constexpr size_t kRemovalsPerBatch = 500;
constexpr size_t kBatchesInFlight = 8;
// After so many failures in a row the store is taken to be away, since each has had its retries.
constexpr size_t kOutageFailures = 16;
// The metadata that tells an uploaded file from others of its size.
constexpr char kChangeTimeName[] = "ctime";

std::string ChangeTimeOf(const TreeEntry& file) {
  return absl::FormatTime("%s.%E9f", file.changed, absl::UTCTimeZone());
}

void ReportFailure(Command& command, const std::string& what, const absl::Status& status) {
  Complain(ErrorText(absl::StrCat(command.options.verb, " ", PrintableKey(what)), status));
  command.failed = true;
}

// The line of --dry-run or --verbose. `target` is empty for a removal.
absl::Status PrintAction(const Command& command, const std::string& source,
                         const std::string& target) {
  const CliOptions& options = command.options;
  const bool removes = target.empty();
  const char* const action = removes ? "remove" : options.verb == "mv" ? "move" : "copy";
  const char* const done = removes ? "removed" : options.verb == "mv" ? "moved" : "copied";
  return PrintEither(
      command, options.json ? ActionJson(action, source, target, options.dry_run) : "",
      absl::StrCat(options.dry_run ? "would " : "", options.dry_run ? action : done, " ",
                   PrintableKey(source), removes ? "" : " to " + PrintableKey(target), "\n"));
}

class Transfer {
 public:
  explicit Transfer(Command& command) : command_(command) {}

  absl::Status Run() {
    for (const std::string& source : options_.keys) {
      const absl::Status status = AddSource(source);
      if (options_.keys.size() == 1 || absl::IsCancelled(status)) RETURN_IF_ERROR(status);
      if (!status.ok()) ReportFailure(command_, source, status);
    }
    RETURN_IF_ERROR(CheckTargets());
    if (options_.verb == "sync") RETURN_IF_ERROR(CompareWithTarget());
    RETURN_IF_ERROR(RunJobs());
    if (options_.verb == "mv" && !options_.dry_run) return RemoveSources();
    if (!extras_.empty() && command_.failed) {
      return absl::AbortedError("--delete has removed nothing more, because of the errors above");
    }
    return RemoveExtras(extras_);
  }

 private:
  struct Job {
    TreeEntry entry;  // of the source
    std::string from;
    std::string to;
    std::unique_ptr<TreeEntry> checked;  // the object whose checksum the file may have already
    Likeness likeness = Likeness::kDifferent;
    bool is_in_tree = false;
    bool is_done = false;
  };

  std::string Shown(bool is_local, const std::string& path) const {
    return is_local ? path : "s3://" + path;
  }

  absl::StatusOr<std::vector<TreeEntry>> ListTree(bool is_local, const std::string& root) {
    if (is_local) {
      return ListFiles(root, options_.selection, [&](const auto& path, const auto& status) {
        ReportFailure(command_, path, status);
      });
    }
    std::vector<TreeEntry> entries;
    RETURN_IF_ERROR(command_.objects->List({WithSlash(root)}, [&](const auto& page) {
      for (const v1::ObjectInfo& object : page) {
        TreeEntry entry = EntryOf(object, WithSlash(root).size());
        has_listed_ = true;
        if (options_.selection.Has(entry)) entries.push_back(std::move(entry));
      }
      return absl::OkStatus();
    }));
    return entries;
  }

  // Where the file, object or tree `source` goes.
  absl::StatusOr<std::string> TargetOf(const std::string& source, bool is_tree) const {
    const std::string& target = options_.target_key;
    const std::string name = LastPart(source);
    std::error_code ignored;
    const bool is_folder = absl::EndsWith(target, "/") ||
                           (downloads_ && std::filesystem::is_directory(target, ignored));
    const bool is_inside = options_.keeps_names || (!is_tree && is_folder);
    if (!is_inside || (is_tree && (name.empty() || name == "." || name == ".."))) return target;
    if (downloads_) return PathBelow(target, name);
    if (name.empty() || source == "-")
      return InvalidArgument("name the object too, as in BUCKET/KEY");
    return WithSlash(target) + name;
  }

  absl::Status AddSource(const std::string& source) {
    std::error_code error;
    const bool is_directory = uploads_ && std::filesystem::is_directory(source, error);
    if (is_directory && !options_.recursive) return InvalidArgument("it is a directory; use -r");
    if (options_.recursive && (is_directory || !uploads_)) {
      has_listed_ = is_directory;
      ASSIGN_OR_RETURN(const std::string root, TargetOf(source, /*is_tree=*/true));
      ASSIGN_OR_RETURN(std::vector<TreeEntry> entries, ListTree(uploads_, source));
      for (TreeEntry& entry : entries) AddEntry(std::move(entry), source, root);
      if (has_listed_) return absl::OkStatus();
      RETURN_IF_ERROR(CheckBucketExists(command_, WithSlash(source)));
    }
    if (options_.verb != "cp" && options_.verb != "mv") {
      if (uploads_)
        return absl::ErrnoToStatus(error ? error.value() : ENOTDIR, "reading " + source);
      if (options_.verb == "sync") return absl::OkStatus();
    }
    Job job{.from = source};
    if (uploads_) {
      const absl::StatusOr<TreeEntry> file = source == "-" ? TreeEntry() : StatFile(source);
      // A pipe or a device can be copied, but not moved.
      if (!absl::IsInvalidArgument(file.status()) || options_.verb == "mv")
        RETURN_IF_ERROR(file.status());
      job.entry = file.value_or(TreeEntry());
    } else {
      if (options_.verb == "get" || (options_.recursive && absl::EndsWith(source, "/")))
        return MakeError(v1::REASON_OBJECT_NOT_FOUND, "no such object");
      const absl::StatusOr<v1::ObjectInfo> object = command_.objects->Stat(source);
      if (!object.ok()) return ExplainMissing(command_, source, object.status());
      job.entry = EntryOf(*object, 0);
    }
    job.entry.name = LastPart(source);
    if (!options_.selection.Has(job.entry)) return absl::OkStatus();
    ASSIGN_OR_RETURN(job.to, TargetOf(source, /*is_tree=*/false));
    is_single_ = options_.keys.size() == 1;
    jobs_.push_back(std::move(job));
    return absl::OkStatus();
  }

  void AddEntry(TreeEntry entry, const std::string& source, const std::string& root) {
    const std::string from = WithSlash(source) + entry.name;
    absl::StatusOr<std::string> to = WithSlash(root) + entry.name;
    if (downloads_ && !entry.name.empty()) {
      const bool is_folder = entry.is_marker() && entry.size_bytes == 0;
      const auto path =
          PathBelow(root, is_folder ? absl::StripSuffix(entry.name, "/") : entry.name);
      if (!path.ok()) to = path;
    }
    if (!to.ok()) return ReportFailure(command_, from, to.status());
    jobs_.push_back(
        {.entry = std::move(entry), .from = from, .to = *std::move(to), .is_in_tree = true});
  }

  // Otherwise the order of the jobs would decide which content is lost.
  absl::Status CheckTargets() {
    const bool stays = !uploads_ && !downloads_;
    const std::string target = WithSlash(options_.target_key);
    for (const std::string& source : options_.keys) {
      const bool overlaps =
          absl::StartsWith(target, WithSlash(source)) ||
          (options_.verb == "sync" && absl::StartsWith(WithSlash(source), target));
      if (stays && options_.recursive && overlaps)
        return InvalidArgument("one of the two prefixes is inside the other");
    }
    absl::flat_hash_set<absl::string_view> used;
    for (const Job& job : jobs_) {
      if (stays) used.insert(job.from);
    }
    for (const Job& job : jobs_) {
      if (job.from == job.to && stays) return InvalidArgument("it cannot be copied onto itself");
      if ((stays || options_.keys.size() > 1) && !used.insert(job.to).second &&
          !job.entry.is_marker()) {
        return InvalidArgument(absl::StrCat(PrintableKey(job.to), " would be overwritten by ",
                                            PrintableKey(job.from),
                                            " while the command needs it; nothing was changed"));
      }
    }
    if (downloads_) return absl::OkStatus();
    return CheckInsideBucket(command_, is_single_ ? jobs_.front().to : target);
  }

  // Drops the jobs that are not needed, and finds what only the target has.
  absl::Status CompareWithTarget() {
    std::vector<TreeEntry> targets;
    const std::string root = WithSlash(options_.target_key);
    if (!downloads_ || ::access(root.c_str(), F_OK) == 0 || errno != ENOENT) {
      ASSIGN_OR_RETURN(targets, ListTree(downloads_, root));
    }
    const auto name_of = [](const Job& job) -> const std::string& { return job.entry.name; };
    const auto is_needed = [&](const std::string& name) {
      return std::ranges::binary_search(jobs_, name, {}, name_of);
    };
    std::vector<std::string> obstacles;
    for (TreeEntry& target : targets) {
      const auto job = std::ranges::lower_bound(jobs_, target.name, {}, name_of);
      if (job != jobs_.end() && job->entry.name == target.name) {
        job->likeness = Compare(job->entry, target, !options_.checksum);
        job->is_done = job->likeness == Likeness::kSame;
        if (!job->is_done && job->likeness != Likeness::kDifferent)
          job->checked = std::make_unique<TreeEntry>(uploads_ ? target : job->entry);
      } else if (options_.deletes && !(uploads_ && target.is_marker()) && !target.name.empty()) {
        // A file where a directory must be, or in a directory where a file must be.
        const auto below = std::ranges::lower_bound(jobs_, target.name + "/", {}, name_of);
        bool obstructs =
            below != jobs_.end() && absl::StartsWith(below->entry.name, target.name + "/");
        for (size_t slash = 0; (slash = target.name.find('/', slash + 1)) != std::string::npos;)
          obstructs |= is_needed(target.name.substr(0, slash));
        (downloads_ && obstructs ? obstacles : extras_).push_back(root + target.name);
      }
    }
    const bool is_empty = std::ranges::all_of(jobs_, &TreeEntry::is_marker, &Job::entry);
    if (is_empty && !extras_.empty() && !options_.force && !command_.failed) {
      return absl::FailedPreconditionError(
          absl::StrCat("the source is empty, so --delete would remove all ", extras_.size(),
                       " entries of the target; add --force if that is meant"));
    }
    unchanged_ = std::erase_if(jobs_, [](const Job& job) { return job.is_done; });
    return command_.failed ? absl::OkStatus() : RemoveExtras(obstacles);
  }

  absl::StatusOr<std::string> Upload(const Job& job, Progress& progress, SteadyTime begin) {
    ASSIGN_OR_RETURN(const std::unique_ptr<Source> source,
                     job.from == "-" ? MakeDescriptorSource(STDIN_FILENO, "standard input")
                                     : OpenFileSource(job.from));
    PutOptions put = PutOptionsOf(command_);
    put.progress = &progress;
    const auto add = [&](absl::string_view name, absl::string_view value) {
      const auto is_given = [&](const auto& pair) {
        return absl::EqualsIgnoreCase(pair.first, name);
      };
      if (options_.verb != "put" && std::ranges::none_of(put.metadata, is_given))
        put.metadata.emplace_back(name, value);
    };
    add("content-type", s3::MediaTypeOf(job.from == "-" ? job.to : job.from));
    if (job.is_in_tree) add(kChangeTimeName, ChangeTimeOf(job.entry));
    const uint64_t part_bytes =
        command_.objects->PartBytes(job.to, source->size_bytes().value_or(0));
    ASSIGN_OR_RETURN(const PutResult result,
                     part_bytes != 0
                         ? PutInParts(command_, job.to, *source, part_bytes, put, job.from)
                         : command_.objects->Put(job.to, *source, put));
    NoteMissingCopies(job.to, result);
    return options_.json ? PutJson(job.to, result, RealClock().SteadyNow() - begin) : "";
  }

  absl::StatusOr<std::string> Download(Job& job, Progress& progress, SteadyTime begin) {
    if (job.is_in_tree)
      RETURN_IF_ERROR(CheckNoLinks(job.to.size() - job.entry.name.size(), job.to));
    const size_t slash = job.to.rfind('/');
    std::error_code error;
    if (slash != job.to.npos && (!is_single_ || options_.keeps_names))
      std::filesystem::create_directories(job.to.substr(0, slash + 1), error);
    if (error) return absl::ErrnoToStatus(error.value(), "creating the directory for " + job.to);
    if (absl::EndsWith(job.to, "/") && job.entry.size_bytes == 0) return "";
    GetOptions get = GetOptionsOf(command_);
    get.progress = &progress;
    GetResult result;
    // The links in /dev and /proc lead to what is open, which must not be replaced.
    const bool is_stream = job.to == "-" || absl::StartsWith(job.to, "/dev/std") ||
                           absl::StartsWith(job.to, "/dev/fd/") ||
                           absl::StartsWith(job.to, "/proc/");
    if (job.entry.size_bytes > kDownloadPartBytes && !is_stream &&
        !absl::IsInvalidArgument(StatFile(job.to).status())) {
      ASSIGN_OR_RETURN(result, GetInParts(command_, job.from, job.entry, job.to, get));
      StampFile(job.to, job.entry);
    } else {
      ASSIGN_OR_RETURN(const std::unique_ptr<Sink> sink,
                       job.to == "-" ? MakeDescriptorSink(STDOUT_FILENO, "standard output")
                                     : CreateFileSink(job.to));
      ASSIGN_OR_RETURN(result, command_.objects->Get(job.from, *sink, get));
      if (!is_stream) StampFile(job.to, EntryOf(result.object, 0));
    }
    return options_.json ? GetJson(result, job.to, RealClock().SteadyNow() - begin) : "";
  }

  absl::StatusOr<std::string> Copy(const Job& job, Progress& progress, SteadyTime begin) {
    if (job.entry.is_marker() && job.to.find('/') == job.to.size() - 1) {  // a bucket
      if (job.entry.size_bytes > 0) return InvalidArgument("it has no name below its prefix");
      return "";
    }
    const CopyOptions copy{options_.replicas, options_.if_generation_match, &command_.cancel,
                           &progress};
    ASSIGN_OR_RETURN(const CopyResult result, command_.objects->Copy(job.from, job.entry.size_bytes,
                                                                     job.entry.etag, job.to, copy));
    NoteMissingCopies(job.to, result.put);
    return options_.json ? CopyJson(job.from, job.to, result, RealClock().SteadyNow() - begin) : "";
  }

  // Requires: `job.checked` is set.
  bool IsUnchanged(const Job& job) {
    const TreeEntry& object = *job.checked;
    // Reading a small file is quicker than a request.
    const bool is_read = object.has_checksum() && object.size_bytes <= kSmallFileBytesMax;
    if (job.likeness == Likeness::kIfUploaded && !is_read) {
      const absl::StatusOr<v1::ObjectInfo> stored = command_.objects->Stat(job.to);
      if (!stored.ok()) return false;
      const absl::string_view noted = s3::MetadataOf(*stored, kChangeTimeName);
      if (noted == ChangeTimeOf(job.entry) || (noted.empty() && !object.has_checksum()))
        return true;
    }
    return object.has_checksum() &&
           HasChecksumOf(uploads_ ? job.from : job.to, object, command_.cancel);
  }

  void RunJob(Job& job, Progress& progress) {
    const bool is_same = job.checked != nullptr && IsUnchanged(job);
    const SteadyTime begin = RealClock().SteadyNow();
    const absl::StatusOr<std::string> json = is_same || options_.dry_run ? std::string()
                                             : uploads_   ? Upload(job, progress, begin)
                                             : downloads_ ? Download(job, progress, begin)
                                                          : Copy(job, progress, begin);
    progress.bytes_done = 0;
    bytes_passed_ += job.entry.size_bytes;
    const absl::MutexLock lock(&mu_);
    job.is_done = json.ok();
    outage_ = absl::IsUnavailable(json.status()) ? outage_ + 1 : 0;
    if (is_single_) result_.Update(json.status());
    if (!json.ok() && !is_single_ && !command_.cancel.cancelled())
      ReportFailure(command_, job.from, json.status());
    unchanged_ += is_same ? 1 : 0;
    if (!json.ok() || is_same || (downloads_ && absl::EndsWith(job.to, "/"))) return;
    ++transferred_;
    bytes_transferred_ += job.entry.size_bytes;
    if (options_.dry_run || (options_.verbose && !options_.json)) {
      result_.Update(PrintAction(command_, Shown(uploads_, job.from), Shown(downloads_, job.to)));
    } else if (!json->empty()) {
      result_.Update(Print(Exposed(command_, *json) + "\n"));
    }
  }

  absl::Status RunJobs() {
    std::vector<Job*> small;
    std::vector<Job*> large;
    uint64_t bytes_total = 0;
    for (Job& job : jobs_) {
      (job.entry.size_bytes <= kSmallFileBytesMax ? small : large).push_back(&job);
      bytes_total += job.entry.size_bytes;
    }
    const SteadyTime begin = RealClock().SteadyNow();
    std::vector<Progress> under_way(kSmallFilesInFlight);
    const auto run = [&](const std::vector<Job*>& jobs, size_t threads) {
      std::atomic<size_t> next = 0;
      RunInParallel(std::min(threads, jobs.size()), [&](size_t thread) {
        for (size_t i = next++;
             i < jobs.size() && outage_ < kOutageFailures && !command_.cancel.cancelled();
             i = next++) {
          RunJob(*jobs[i], under_way[thread]);
        }
      });
    };
    // A bar would spoil other output on the terminal.
    const bool prints = options_.dry_run || options_.verbose || options_.target_key == "-";
    {
      const ProgressBar bar(command_.notes_wanted() && !prints, options_.keys.front(), [&] {
        uint64_t done = bytes_passed_;
        for (const Progress& progress : under_way) done += progress.bytes_done;
        return std::pair(done, bytes_total);
      });
      run(small, options_.parallel_given ? options_.parallel : kSmallFilesInFlight);
      run(large, options_.parallel);
    }
    const absl::MutexLock lock(&mu_);
    RETURN_IF_ERROR(result_);
    const std::string count = absl::StrCat(transferred_, " of ", jobs_.size(), " files");
    if (command_.cancel.cancelled()) return absl::CancelledError("cancelled after " + count);
    if (outage_ >= kOutageFailures)
      return absl::UnavailableError("stopped after " + count + ", because the store is away");
    if (command_.notes_wanted() && !options_.dry_run) {
      Note(absl::StrCat(Quantity(transferred_, "file", "files"), ": ",
                        RateText(bytes_transferred_, RealClock().SteadyNow() - begin),
                        unchanged_ == 0 ? "" : absl::StrCat("; ", unchanged_, " unchanged")));
    }
    return absl::OkStatus();
  }

  // Makes the files durable. Keeps the objects that went to one file, as where letter case is ignored.
  absl::Status SecureFiles() {
    std::map<std::pair<dev_t, ino_t>, Job*> files;
    std::map<dev_t, std::string> devices;
    for (Job& job : jobs_) {
      struct stat facts = {};
      if (!job.is_done || absl::EndsWith(job.to, "/")) continue;
      const bool is_file = ::stat(job.to.c_str(), &facts) == 0 && S_ISREG(facts.st_mode);
      Job* const first = files.try_emplace({facts.st_dev, facts.st_ino}, &job).first->second;
      if (is_file) devices.try_emplace(facts.st_dev, job.to);
      if (is_file && first == &job) continue;
      first->is_done = job.is_done = false;
      ReportFailure(command_, job.from,
                    absl::AbortedError("not removed, because it has no file of its own"));
    }
    for (const std::string& path : std::views::values(devices)) {
      const OwnedDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
      if (::syncfs(file.get()) != 0) return WriteError(path, errno);
    }
    return absl::OkStatus();
  }

  // Only those that were copied, and have not changed since they were listed.
  absl::Status RemoveSources() {
    if (downloads_) RETURN_IF_ERROR(SecureFiles());
    std::vector<Removal> removals;
    for (const Job& job : jobs_) {
      if (!job.is_done) continue;
      if (!uploads_) {
        removals.push_back({job.from, "", job.entry.generation, job.entry.etag, true});
      } else if (const auto now = StatFile(job.from); !now.ok() ||
                                                      now->modified != job.entry.modified ||
                                                      now->size_bytes != job.entry.size_bytes) {
        ReportFailure(command_, job.from,
                      absl::AbortedError("not removed, because it has changed"));
      } else {
        RemoveFile(job.from, job.from.size() - job.entry.name.size());
      }
    }
    return RemoveObjects(command_, removals, /*are_moved=*/true);
  }

  // Also the directories that become empty, except those in the first `root_bytes`.
  bool RemoveFile(const std::string& path, size_t root_bytes) {
    if (::unlink(path.c_str()) != 0) {
      ReportFailure(command_, path, absl::ErrnoToStatus(errno, "removing it"));
      return false;
    }
    RemoveEmptyParents(root_bytes, path);
    return true;
  }

  absl::Status RemoveExtras(const std::vector<std::string>& extras) {
    std::vector<Removal> removals;
    for (const std::string& extra : extras) {
      if (!downloads_) {
        removals.push_back({.key = extra, .was_listed = true});
      } else if (options_.dry_run || (RemoveFile(extra, WithSlash(options_.target_key).size()) &&
                                      (options_.verbose || options_.json))) {
        RETURN_IF_ERROR(PrintAction(command_, extra, ""));
      }
    }
    return RemoveObjects(command_, removals);
  }

  Command& command_;
  const CliOptions& options_ = command_.options;
  const bool uploads_ = options_.direction == Direction::kUpload;
  const bool downloads_ = options_.direction == Direction::kDownload;
  bool has_listed_ = false;  // the last listing had an object, selected or not
  bool is_single_ = false;   // the command names one file or object, whose error is the command's
  std::vector<Job> jobs_;    // those of one source are in the order of their names
  std::vector<std::string> extras_;
  std::atomic<uint64_t> bytes_passed_ = 0;
  std::atomic<size_t> outage_ = 0;
  absl::Mutex mu_;  // for the output and these counts, while jobs run
  absl::Status result_;
  size_t transferred_ = 0;
  size_t unchanged_ = 0;
  uint64_t bytes_transferred_ = 0;
};

absl::Status ReportRemoval(Command& command, const Removal& removal, const Removed& result,
                           bool is_moved) {
  const CliOptions& options = command.options;
  // Somebody else was faster.
  const bool is_gone = (removal.was_listed || options.force) &&
                       ReasonOf(result.status()) == v1::REASON_OBJECT_NOT_FOUND;
  if (is_gone || (is_moved && result.ok())) return absl::OkStatus();
  command.failed |= !result.ok();
  if (options.json) {
    const uint64_t generation = result.ok() ? result->generation() : 0;
    return Print(Exposed(command, RemovedJson(removal.key, generation, result.status())) + "\n");
  }
  if (removal.was_listed && ReasonOf(result.status()) == v1::REASON_GENERATION_MISMATCH) {
    ReportFailure(command, removal.key, absl::AbortedError("not removed, because it has changed"));
  } else if (!result.ok()) {
    ReportFailure(command, removal.key, ExplainMissing(command, removal.key, result.status()));
  } else if (options.verbose) {
    return PrintAction(command, "s3://" + removal.key, "");
  } else if (result->delete_marker() && removal.version_id.empty() && !removal.was_listed &&
             command.notes_wanted()) {
    Note(absl::StrCat(PrintableKey(removal.key), ": added the delete marker ",
                      VersionIdText(result->version_id()),
                      "; 'ballast ls --versions' shows what is kept"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RunTransfer(Command& command) { return Transfer(command).Run(); }

absl::Status RemoveObjects(Command& command, const std::vector<Removal>& removals, bool are_moved) {
  if (command.options.dry_run) {
    for (const Removal& removal : removals) {
      const std::string version = removal.version_id.empty() ? "" : "?versionId=";
      RETURN_IF_ERROR(
          PrintAction(command, "s3://" + removal.key + version + removal.version_id, ""));
    }
    return absl::OkStatus();
  }
  const absl::Span<const Removal> all = removals;
  std::vector<std::vector<Removed>> results(CeilDiv(all.size(), kRemovalsPerBatch));
  const auto remove = [&](size_t i) {
    if (!command.cancel.cancelled())
      results[i] = command.objects->Remove(all.subspan(i * kRemovalsPerBatch, kRemovalsPerBatch));
  };
  RunInParallel(results.size(), remove, kBatchesInFlight);
  if (command.cancel.cancelled()) return absl::CancelledError("interrupted");
  for (size_t i = 0; i < all.size(); ++i) {
    const Removed& result = results[i / kRemovalsPerBatch][i % kRemovalsPerBatch];
    RETURN_IF_ERROR(ReportRemoval(command, all[i], result, are_moved));
  }
  return absl::OkStatus();
}

PutOptions PutOptionsOf(Command& command) {
  PutOptions put;
  put.replicas = command.options.replicas;
  put.if_generation_match = command.options.if_generation_match;
  put.metadata = command.options.metadata;
  put.cancel = &command.cancel;
  return put;
}

GetOptions GetOptionsOf(Command& command) {
  GetOptions get;
  get.version_id = command.options.version_id;
  get.offset_bytes = command.options.offset_bytes;
  get.length_bytes = command.options.length_bytes;
  get.replica_choice = command.options.spread ? ReplicaChoice::kRandom : ReplicaChoice::kPreferred;
  get.cancel = &command.cancel;
  return get;
}

void NoteMissingCopies(const std::string& key, const PutResult& result) {
  if (result.least_replicas >= result.wanted_replicas) return;
  Note(absl::StrCat("warning: ", PrintableKey(key), ": some chunks have ", result.least_replicas,
                    " of ", result.wanted_replicas,
                    " wanted copies; 'ballast disk list' shows why"));
}

}  // namespace ballast::client
