// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/objects/listing.h"

#include <unistd.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/object/object_lister.h"
#include "client/object/versions.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/objects/key.h"
#include "programs/ballast/objects/object_path.h"
#include "programs/ballast/output/json_output.h"
#include "programs/ballast/output/text_output.h"
#include "protos/admin_s3.pb.h"

namespace ballast::client {
namespace {

// A master adds what a fork inherits only to a listing inside the fork. So each fork that a wider
// listing passes is listed by itself. Returns their `FORK/`.
absl::StatusOr<std::set<std::string>> ForksPassed(Command& command) {
  const CliOptions& options = command.options;
  std::set<std::string> forks;
  if (absl::StrContains(options.prefix, '/')) return forks;
  ASSIGN_OR_RETURN(const auto listed,
                   command.Call<api::ListBucketsResponse>(api::ListBucketsRequest()));
  for (const auto& bucket : listed.buckets()) {
    if (bucket.has_fork() && bucket.name().starts_with(options.prefix)) {
      forks.insert(bucket.name() + "/");
    }
  }
  return forks;
}

class Listing {
 public:
  explicit Listing(Command& command) : command_(command), options_(command.options) {}

  absl::Status Run() {
    ASSIGN_OR_RETURN(forks_, ForksPassed(command_));
    auto next = forks_.begin();
    RETURN_IF_ERROR(Walk(options_.prefix, [&](v1::ObjectInfo& entry) -> absl::Status {
      for (; next != forks_.end() && *next <= entry.key(); ++next) RETURN_IF_ERROR(AddFork(*next));
      const bool was_listed = next != forks_.begin() && entry.key().starts_with(*std::prev(next));
      if (!was_listed) Add(entry);
      return absl::OkStatus();
    }));
    for (; next != forks_.end(); ++next) RETURN_IF_ERROR(AddFork(*next));
    return Flush();
  }

 private:
  using Visitor = absl::FunctionRef<absl::Status(v1::ObjectInfo&)>;

  // Visits the entries with `prefix`, until the limit is reached or `*done` is set.
  absl::Status Walk(const std::string& prefix, Visitor visit, const bool* done = nullptr) {
    ListOptions list{prefix, options_.start_after, options_.delimiter};
    list.as_of = command_.as_of;
    list.cancel = &command_.cancel;
    ObjectLister lister = command_.client->Lister(list);
    std::optional<uint64_t> after;
    for (bool more = true; more && left_ > 0 && (done == nullptr || !*done);) {
      list.limit = std::min<uint64_t>(left_, kListPageMax);
      ListResult page;
      if (options_.versions) {
        ASSIGN_OR_RETURN(page, Versions(*command_.client, &command_.cancel).List(list, after));
      } else {
        ASSIGN_OR_RETURN(page.objects, lister.Next(list.limit));
        page.more = page.objects.size() == list.limit;
      }
      for (v1::ObjectInfo& entry : page.objects) {
        list.start_after = entry.key();
        after = entry.generation();
        RETURN_IF_ERROR(visit(entry));
      }
      RETURN_IF_ERROR(Flush());
      more = page.more;
    }
    return absl::OkStatus();
  }

  absl::Status AddFork(const std::string& fork) {
    const std::string& delimiter = options_.delimiter;
    const size_t at = delimiter.empty() ? fork.npos : fork.find(delimiter, options_.prefix.size());
    bool is_folder_seen = false;
    const auto visit = [&](v1::ObjectInfo& entry) {
      is_folder_seen = at != fork.npos;
      if (is_folder_seen) {
        entry.Clear();
        entry.set_key(fork.substr(0, at + delimiter.size()));
        entry.set_is_folder(true);
      }
      Add(entry);
      return absl::OkStatus();
    };
    return Walk(fork, visit, &is_folder_seen);
  }

  void Add(v1::ObjectInfo& entry) {
    if (left_ == 0 || (IsReservedKey(entry.key()) && !IsReservedKey(options_.prefix))) return;
    if (entry.is_folder()) {
      if (entry.key() <= last_folder_) return;
      last_folder_ = entry.key();
    }
    --left_;
    if (!command_.view.empty()) {
      entry.mutable_key()->replace(0, entry.key().find('/'), command_.view);
    }
    const v1::ObjectInfo shown = command_.objects->Shown(entry);
    if (options_.null) {
      text_.append(shown.key()).push_back('\0');
    } else if (options_.json) {
      absl::StrAppend(&text_, ObjectJson(shown), "\n");
    } else if (options_.versions) {
      text_ += VersionLine(shown);
    } else if (options_.long_form) {
      text_ += ObjectLine(shown, quote_(shown.key()));
    } else {
      absl::StrAppend(&text_, quote_(shown.key()), "\n");
    }
  }

  absl::Status Flush() {
    const std::string text = std::exchange(text_, "");
    return options_.null ? PrintBytes(text) : Print(text);
  }

  Command& command_;
  const CliOptions& options_;
  // What is copied from a terminal goes into a shell; what a program reads is lines.
  decltype(&ShellWord) const quote_ = ::isatty(STDOUT_FILENO) != 0 ? ShellWord : PrintableKey;
  uint64_t left_ = options_.limit == 0 ? UINT64_MAX : options_.limit;
  std::set<std::string> forks_;
  std::string last_folder_ = options_.start_after;
  std::string text_;
};

}  // namespace

absl::Status RunLs(Command& command) { return Listing(command).Run(); }

}  // namespace ballast::client
