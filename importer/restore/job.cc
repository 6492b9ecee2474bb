// SPDX-License-Identifier: Apache-2.0
#include "importer/restore/job.h"

#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"

namespace ballast::recovery {
namespace {

constexpr uint64_t kExamplesMax = 10;

absl::Status AdoptNewestCatalog(const std::string& sealing_key, CopySource& source) {
  Description newest;
  absl::Status read =
      source.files.Read(sealing_key, kDescriptions + source.generations.back(), newest);
  if (absl::IsUnavailable(read)) return read;
  if (!read.ok() || newest.page_key() != source.description.page_key()) return absl::OkStatus();
  std::map<uint64_t, const BucketCopy*> copies;
  for (const BucketCopy& copy : newest.catalog().retired()) copies[copy.target()] = &copy;
  for (const BucketCopy& copy : newest.catalog().copies()) copies[copy.target()] = &copy;
  for (BucketCopy& copy : *source.description.mutable_catalog()->mutable_copies()) {
    if (copies.contains(copy.target())) copy = *copies[copy.target()];
  }
  return absl::OkStatus();
}

// A source has two places if its prefix has changed, or if the destination was a Ballast 1.0.
absl::StatusOr<std::map<std::string, CopySource>> ListSources(s3::importer::Store& store,
                                                              const std::string& generation) {
  ASSIGN_OR_RETURN(const std::vector<RemoteFiles> places, RemoteFiles::FindAll(store));
  std::map<std::string, CopySource> sources;
  for (const RemoteFiles& files : places) {
    const absl::StatusOr<FileSizes> listed = files.List(kDescriptions);
    if (absl::IsPermissionDenied(listed.status()) && places.size() > 1) continue;
    RETURN_IF_ERROR(listed.status());
    const std::set<std::string> found = GenerationsIn(*listed);
    if (generation.empty() ? found.empty() : !found.contains(generation)) continue;
    const auto other = sources.find(files.source());
    if (other != sources.end() && other->second.generations.back() > *found.rbegin()) continue;
    sources.insert_or_assign(files.source(), CopySource{files, {}, {found.begin(), found.end()}});
  }
  return sources;
}

}  // namespace

void Remarks::Add(const std::string& remark, const std::string& subject) {
  const absl::MutexLock lock(&mu_);
  Subjects& subjects = remarks_[remark];
  if (++subjects.count > kExamplesMax) return;
  absl::StrAppend(&subjects.examples, subjects.count == 1 ? "" : ", ", PrintableKey(subject));
}

std::vector<std::string> Remarks::Lines() const {
  const absl::MutexLock lock(&mu_);
  std::vector<std::string> lines;
  lines.reserve(remarks_.size());
  for (const auto& [remark, subjects] : remarks_) {
    lines.push_back(absl::StrCat(remark, ": ", subjects.examples,
                                 subjects.count > kExamplesMax
                                     ? absl::StrCat(" and ", subjects.count - kExamplesMax, " more")
                                     : ""));
  }
  return lines;
}

absl::StatusOr<CopySource> OpenCopySource(s3::importer::Store& store,
                                          const std::string& sealing_key,
                                          const std::string& generation) {
  ASSIGN_OR_RETURN(auto sources, ListSources(store, generation));
  if (sources.empty()) {
    return absl::FailedPreconditionError(
        !generation.empty()
            ? "the copy has no such generation; --dry-run without --generation lists them"
            : "the copy has no description of a store, which 'ballast replicate add --all' writes; "
              "'ballast import' copies its buckets");
  }
  std::vector<std::string> problems;
  std::vector<std::string> choices;
  CopySource* chosen = nullptr;
  for (auto& [name, source] : sources) {
    const std::string& wanted = generation.empty() ? source.generations.back() : generation;
    absl::Status read = source.files.Read(sealing_key, kDescriptions + wanted, source.description);
    if (absl::IsUnavailable(read) || absl::IsCancelled(read)) return read;
    if (read.ok()) {
      chosen = &source;
      choices.push_back(absl::StrCat(wanted, " (cluster ", source.description.cluster_id(), ")"));
    } else {
      problems.push_back(absl::StrCat(read.message(), " (--generation takes ",
                                      absl::StrJoin(source.generations, ", "), ")"));
    }
  }
  if (chosen == nullptr) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot open the copy's description: ", absl::StrJoin(problems, "; ")));
  }
  if (choices.size() > 1) {
    return absl::FailedPreconditionError(
        absl::StrCat("several stores have this sealing key; choose one with --generation ",
                     absl::StrJoin(choices, " or ")));
  }
  if (chosen->description.feature_level() > kFeatureLevelSupported) {
    return absl::FailedPreconditionError("a newer release of Ballast wrote the copy; use that one");
  }
  if (!generation.empty()) RETURN_IF_ERROR(AdoptNewestCatalog(sealing_key, *chosen));
  return std::move(*chosen);
}

}  // namespace ballast::recovery
