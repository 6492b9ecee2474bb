// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/objects/folder_transfer.h"

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/mutex.h"
#include "client/object/object_lister.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/optional_thread.h"
#include "common/types/error.h"
#include "programs/ballast/objects/object_path.h"
#include "programs/ballast/output/json_output.h"
#include "programs/ballast/output/progress_bar.h"
#include "programs/ballast/output/text_output.h"

namespace ballast::client {
namespace {

namespace fs = std::filesystem;

constexpr size_t kNamesAtOnce = 1000;

struct FileAndKey {
  std::string file;
  std::string key;
  uint64_t bytes = 0;
};

// Transfers one; returns what --json prints of it.
using TransferOne = std::function<absl::StatusOr<std::string>(const FileAndKey&, Progress*)>;

std::string WithSlash(const std::string& prefix) {
  return prefix.empty() || absl::EndsWith(prefix, "/") ? prefix : prefix + "/";
}

void Failed(Command& command, const std::string& what, const absl::Status& status) {
  Complain(ErrorText(absl::StrCat(command.options.verb, " ", PrintableKey(what)), status));
  command.failed = true;
}

absl::Status TransferAll(Command& command, const std::vector<FileAndKey>& files,
                         const TransferOne& transfer) {
  const size_t count = std::min<size_t>(files.size(), command.options.parallel);
  std::vector<Progress> under_way(count);
  std::atomic<uint64_t> bytes_done{0};  // of files that are done
  std::atomic<size_t> next{0};
  std::atomic<size_t> files_done{0};
  uint64_t bytes_total = 0;
  for (const FileAndKey& file : files) {
    bytes_total += file.bytes;
  }
  absl::Mutex output;  // lines of several threads, and command.failed
  absl::Status printed;
  const auto work = [&](Progress* progress) {
    for (size_t i = next++; i < files.size() && !command.cancel.cancelled(); i = next++) {
      const absl::StatusOr<std::string> json = transfer(files[i], progress);
      progress->bytes_done = 0;
      absl::MutexLock lock(&output);
      if (!json.ok()) {
        Failed(command, files[i].key, json.status());
        continue;
      }
      bytes_done += files[i].bytes;
      ++files_done;
      printed.Update(PrintEither(command, *json, ""));
    }
  };
  const SteadyTime begin = RealClock().SteadyNow();
  {
    const ProgressBar bar(command.notes_wanted(), command.options.key, [&] {
      uint64_t done = bytes_done;
      for (const Progress& progress : under_way) {
        done += progress.bytes_done;
      }
      return std::pair(done, bytes_total);
    });
    RunInParallel(count, [&](size_t i) { work(&under_way[i]); });
  }
  if (command.cancel.cancelled()) {
    return absl::CancelledError(
        absl::StrCat("cancelled after ", files_done.load(), " of ", files.size(), " files"));
  }
  if (command.notes_wanted()) {
    Note(absl::StrCat(files_done.load(), " of ", files.size(),
                      " files: ", RateText(bytes_done, RealClock().SteadyNow() - begin)));
  }
  return printed;
}

}  // namespace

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
  get.as_of = command.as_of;
  get.offset_bytes = command.options.offset_bytes;
  get.length_bytes = command.options.length_bytes;
  get.replica_choice = command.options.spread ? ReplicaChoice::kRandom : ReplicaChoice::kPreferred;
  get.cancel = &command.cancel;
  return get;
}

absl::StatusOr<std::string> PathBelow(const std::string& folder, absl::string_view name) {
  for (const absl::string_view part : absl::StrSplit(name, '/')) {
    if (part.empty() || part == "." || part == "..") {
      return InvalidArgument(absl::StrCat("'", name, "' is not a valid file name under ", folder));
    }
  }
  return (fs::path(folder) / std::string(name)).string();
}

absl::Status PutFolder(Command& command, const PutOne& put) {
  const CliOptions& options = command.options;
  const std::string prefix = WithSlash(options.key);
  std::vector<FileAndKey> files;
  std::error_code error;
  fs::recursive_directory_iterator it(options.file, error);
  for (; !error && it != fs::recursive_directory_iterator(); it.increment(error)) {
    std::error_code ignored;
    const std::string path = it->path().string();
    if (it->is_regular_file(ignored)) {
      const std::string name = it->path().lexically_relative(options.file).generic_string();
      files.push_back({path, prefix + name, it->file_size(ignored)});
    } else if (it->is_symlink(ignored) || !it->is_directory(ignored)) {
      Failed(command, path, InvalidArgument("not a regular file or directory; skipped"));
    }
  }
  if (error) {
    return absl::ErrnoToStatus(error.value(), absl::StrCat("reading directory ", options.file));
  }
  std::sort(files.begin(), files.end(),
            [](const FileAndKey& a, const FileAndKey& b) { return a.key < b.key; });
  return TransferAll(
      command, files,
      [&](const FileAndKey& file, Progress* progress) -> absl::StatusOr<std::string> {
        ASSIGN_OR_RETURN(const std::unique_ptr<Source> source, OpenFileSource(file.file));
        return put(file.key, *source, progress);
      });
}

absl::Status GetFolder(Command& command, const ListPrefix& list, const GetOne& get) {
  const CliOptions& options = command.options;
  const std::string prefix = WithSlash(options.key);
  std::vector<FileAndKey> files;
  bool found = false;
  RETURN_IF_ERROR(list(prefix, [&](const v1::ObjectInfo& object) {
    found = true;
    // Some programs mark folders by empty objects with a slash at the end.
    if (object.size_bytes() == 0 && absl::EndsWith(object.key(), "/")) {
      return absl::OkStatus();
    }
    const auto path = PathBelow(options.file, object.key().substr(prefix.size()));
    if (path.ok()) {
      files.push_back({*path, object.key(), object.size_bytes()});
    } else {
      Failed(command, object.key(), path.status());
    }
    return absl::OkStatus();
  }));
  if (!found) {
    return MakeError(v1::REASON_OBJECT_NOT_FOUND, "no such object");
  }
  return TransferAll(
      command, files,
      [&](const FileAndKey& file, Progress* progress) -> absl::StatusOr<std::string> {
        std::error_code error;
        fs::create_directories(fs::path(file.file).parent_path(), error);
        if (error) {
          return absl::ErrnoToStatus(error.value(),
                                     absl::StrCat("creating the directory for ", file.file));
        }
        ASSIGN_OR_RETURN(const std::unique_ptr<Sink> sink, CreateFileSink(file.file));
        return get(file.key, file.file, *sink, progress);
      });
}

absl::Status PutFolder(Command& command) {
  const auto put_one = [&](const std::string& key, Source& source,
                           Progress* progress) -> absl::StatusOr<std::string> {
    PutOptions put = PutOptionsOf(command);
    put.progress = progress;
    const SteadyTime begin = RealClock().SteadyNow();
    ASSIGN_OR_RETURN(const PutResult result, command.objects->Put(key, source, put));
    return PutJson(key, result, RealClock().SteadyNow() - begin);
  };
  return PutFolder(command, put_one);
}

absl::Status GetFolder(Command& command) {
  const auto list_prefix = [&](const std::string& prefix,
                               const VisitObject& visit) -> absl::Status {
    ListOptions list;
    list.prefix = prefix;
    list.as_of = command.as_of;
    list.cancel = &command.cancel;
    ObjectLister lister = command.client->Lister(list);
    while (true) {
      ASSIGN_OR_RETURN(const auto objects, lister.Next(kNamesAtOnce));
      for (const v1::ObjectInfo& object : objects) {
        RETURN_IF_ERROR(visit(command.objects->Shown(object)));
      }
      if (objects.size() < kNamesAtOnce) return absl::OkStatus();
    }
  };
  const auto get_one = [&](const std::string& key, const std::string& file, Sink& sink,
                           Progress* progress) -> absl::StatusOr<std::string> {
    GetOptions get = GetOptionsOf(command);
    get.progress = progress;
    const SteadyTime begin = RealClock().SteadyNow();
    ASSIGN_OR_RETURN(const GetResult result, command.objects->Get(key, sink, get));
    return GetJson(result, file, RealClock().SteadyNow() - begin);
  };
  return GetFolder(command, list_prefix, get_one);
}

}  // namespace ballast::client
