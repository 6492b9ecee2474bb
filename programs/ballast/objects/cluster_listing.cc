// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "client/object/object_lister.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/objects/key.h"
#include "programs/ballast/objects/cluster_objects.h"
#include "programs/ballast/objects/s3_names.h"
#include "protos/admin_s3.pb.h"

namespace ballast::client {
namespace {

// A master adds what a fork inherits only to a listing inside the fork. So each fork that a wider
// listing passes is listed by itself. Returns their `FORK/`.
absl::StatusOr<std::set<std::string>> ForksPassed(Command& command, const std::string& prefix) {
  std::set<std::string> forks;
  if (absl::StrContains(prefix, '/')) return forks;
  ASSIGN_OR_RETURN(const auto listed,
                   command.Call<api::ListBucketsResponse>(api::ListBucketsRequest()));
  for (const auto& bucket : listed.buckets()) {
    if (bucket.has_fork() && absl::StartsWith(bucket.name(), prefix))
      forks.insert(bucket.name() + "/");
  }
  return forks;
}

class Listing {
 public:
  Listing(Command& command, const ListQuery& query, VisitPage visit)
      : command_(command), query_(query), visit_(visit) {}

  absl::Status Run() {
    if (stored_.as_of.has_value() && query_.versions)
      return absl::InvalidArgumentError("a view has one version of each key; omit --versions");
    ASSIGN_OR_RETURN(const std::set<std::string> forks, ForksPassed(command_, stored_.key));
    auto next = forks.begin();
    RETURN_IF_ERROR(Walk(stored_.key, [&](v1::ObjectInfo& entry) -> absl::Status {
      for (; next != forks.end() && *next <= entry.key(); ++next) RETURN_IF_ERROR(AddFork(*next));
      const bool was_listed =
          next != forks.begin() && absl::StartsWith(entry.key(), *std::prev(next));
      if (!was_listed) Add(entry);
      return absl::OkStatus();
    }));
    for (; next != forks.end(); ++next) RETURN_IF_ERROR(AddFork(*next));
    return absl::OkStatus();
  }

 private:
  using Visitor = absl::FunctionRef<absl::Status(v1::ObjectInfo&)>;

  // Visits the entries with `prefix`, until the limit is reached or `*done` is set.
  absl::Status Walk(const std::string& prefix, Visitor visit, const bool* done = nullptr) {
    ListOptions list{prefix, start_after_, query_.delimiter};
    list.as_of = stored_.as_of;
    list.cancel = &command_.cancel;
    ObjectLister lister = command_.client->Lister(list);
    std::optional<uint64_t> after;
    for (bool more = true; more && left_ > 0 && (done == nullptr || !*done);) {
      list.limit = std::min<uint64_t>(left_, kListPageMax);
      ListResult page;
      if (query_.versions) {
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
      RETURN_IF_ERROR(visit_(std::exchange(shown_, {})));
      more = page.more;
    }
    return absl::OkStatus();
  }

  absl::Status AddFork(const std::string& fork) {
    const std::string& delimiter = query_.delimiter;
    const size_t at = delimiter.empty() ? fork.npos : fork.find(delimiter, query_.prefix.size());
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
    if (left_ == 0 || (IsReservedKey(entry.key()) && !IsReservedKey(query_.prefix))) return;
    if (entry.is_folder()) {
      if (entry.key() <= last_folder_) return;
      last_folder_ = entry.key();
    }
    --left_;
    if (stored_.as_of.has_value())
      entry.mutable_key()->replace(0, stored_.key.size(), query_.prefix);
    shown_.push_back(AsPlaintext(std::move(entry)));
  }

  Command& command_;
  const ListQuery& query_;
  const VisitPage visit_;
  const StoredKey stored_ = StoredKeyOf(command_, query_.prefix);
  const std::string start_after_ = StoredKeyOf(command_, query_.start_after).key;
  uint64_t left_ = query_.limit;
  std::string last_folder_ = start_after_;
  std::vector<v1::ObjectInfo> shown_;
};

}  // namespace

absl::Status ListAtCluster(Command& command, const ListQuery& query, VisitPage visit) {
  return Listing(command, query, visit).Run();
}

}  // namespace ballast::client
