// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/kept_ids.h"

#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "gateway/s3/api/versions.h"

namespace ballast::s3 {

std::optional<uint64_t> RememberVersionId(Call& call, absl::string_view text) {
  const std::optional<uint64_t> id = ReadVersionId(text);
  if (id.has_value() && IsKeptVersionId(*id)) call.kept_ids.emplace(*id, text);
  return id;
}

std::string KnownVersionId(const Call& call, uint64_t version_id) {
  if (!IsKeptVersionId(version_id)) return VersionIdText(version_id);
  if (const auto found = call.kept_ids.find(version_id); found != call.kept_ids.end())
    return found->second;
  if (call.version_id() == version_id) return std::string(call.arguments.Text(param::kVersionId));
  const std::string source = VersionOfCopySource(call.arguments.Text(param::kCopySource));
  return ReadVersionId(source) == version_id ? source : "";
}

std::string FindVersionId(Call& call, uint64_t version_id) {
  if (std::string known = KnownVersionId(call, version_id); !known.empty()) return known;
  client::Versions versions(call.client);
  if (const auto version = versions.Stat(call.key(), version_id); version.ok())
    return VersionIdOf(*version);
  client::ListOptions newest;
  newest.prefix = call.key();
  newest.limit = 1;
  const auto page = versions.List(newest);
  if (!page.ok() || page->objects.empty() || page->objects[0].version_id() != version_id) return "";
  return VersionIdOf(page->objects[0]);
}

absl::StatusOr<std::string> RequestedKeptId(Call& call) {
  // Some clients send back the headers of an object that they copy.
  if (!call.arguments.Has(param::kImportedTime)) return "";
  const absl::string_view text = call.arguments.Text(param::kImportedId);
  if (!CanKeepVersionId(text) || call.version_id().has_value()) return "";
  RETURN_IF_ERROR(AuthorizeReplication(call, call.name.key, "setting the version id"));
  RememberVersionId(call, text);
  return EncodeKeptId(text);
}

}  // namespace ballast::s3
