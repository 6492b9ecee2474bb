// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/output/text_output.h"

#include <algorithm>
#include <array>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "admin/views.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/chunks/profile_choice.h"
#include "common/types/ids.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/storage_class.h"
#include "protos/protection.pb.h"

namespace ballast::client {
namespace {

// A lower bound: the totals do not tell how much the members of a bundle differ in length.
std::string CodedOverheadLine(const v1::ProtectionState& state) {
  double bytes = 0;
  double disk_bytes = 0;
  for (const v1::LayoutUsage& usage : state.layouts()) {
    const ErasureProfile profile = ErasureProfile::Of(usage);
    if (!profile.coded()) continue;
    bytes += static_cast<double>(usage.bytes());
    disk_bytes += static_cast<double>(usage.bytes()) * profile.fragments() / profile.data;
  }
  if (!state.bundles() || bytes == 0) return "";
  return absl::StrFormat(
      "coded chunks take at least %.2f of disk per byte; small ones of unequal length take more\n",
      disk_bytes / bytes);
}

// `indent` is empty for a chunk, and not for the fragments of one.
std::string ChunkText(const v1::ChunkExplanation& chunk, const std::string& indent,
                      const ServerNames& names) {
  std::string text = absl::StrCat(indent, indent.empty() ? "chunk " : "",
                                  ChunkHandle(chunk.handle()).ToString(), ": ", chunk.standing());
  if (!chunk.fragments().empty()) {
    absl::StrAppend(&text, "; ", FormatBytes(chunk.length_bytes()), ", erasure-coded as ",
                    chunk.data_fragments(), "+", chunk.parity_fragments());
  } else if (!indent.empty()) {
    absl::StrAppend(&text, "; ", FormatBytes(chunk.length_bytes()));
  } else if (chunk.length_bytes() > 0) {
    absl::StrAppendFormat(&text, "; %s, %s wanted, heat %.1f", FormatBytes(chunk.length_bytes()),
                          Quantity(chunk.wanted_replicas(), "replica", "replicas"), chunk.heat());
  }
  text += "\n";
  for (const auto& replica : chunk.replicas()) {
    const std::string name = names(replica.server_id());
    absl::StrAppend(&text, indent, "  ",
                    PrintableText(name == replica.server_id() ? replica.name() : name), "  ",
                    StateOfCopy(replica.standing()).text, "\n");
  }
  if (!chunk.need().empty()) absl::StrAppend(&text, indent, "  ", chunk.need(), "\n");
  for (const std::string& line : chunk.history()) absl::StrAppend(&text, indent, "  ", line, "\n");
  for (const v1::ChunkExplanation& fragment : chunk.fragments()) {
    text += ChunkText(fragment, "  ", names);
  }
  return text;
}

}  // namespace

std::string ConversionText(const v1::ProtectionState& state) {
  if (!state.converting() || state.shards_left() == 0) return "";
  const uint32_t total = std::max(state.shards_total(), state.shards_left());
  return absl::StrCat(
      "converting: ", FormatBytes(state.bytes_converted()), " done, ",
      100 * (total - state.shards_left()) / total, "% of the objects checked",
      state.waiting_for().empty() ? "" : "; waiting: ", PrintableText(state.waiting_for()));
}

std::string ProtectionText(const ProtectionStatus& status) {
  std::string text = absl::StrFormat("%-20s  %-7s  %-7s  %-13s  %-6s  %s\n", "BUCKET", "SURVIVE",
                                     "ERASURE", "STORED AS", "COPIES", "DISK PER BYTE");
  std::string notes;
  for (const admin::ProtectionRow& row : admin::ProtectionRows(status)) {
    const uint32_t copies = FailuresOf(status.settings, row.bucket) + 1;
    absl::StrAppendFormat(&text, "%-20s  %-7d  %-7s  %-13s  %-6d  %.2f\n",
                          row.bucket.empty() ? "(default)" : PrintableText(row.bucket),
                          row.failures, row.setting, admin::LayoutName(row.profile), copies,
                          DiskBytesPerByte(row.profile, copies));
    if (ErasureProfile::Parse(row.setting).value_or(row.profile) != row.profile) {
      absl::StrAppend(&notes, "note: ", row.setting,
                      " is not used while it has more fragments than there are disks, or less "
                      "parity than the failures to survive\n");
    }
  }
  for (const v1::LayoutUsage& usage : status.state.layouts()) {
    absl::StrAppend(&text, "stored as ", admin::LayoutName(ErasureProfile::Of(usage)), ": ",
                    FormatBytes(usage.bytes()), " in ", usage.chunks(),
                    usage.chunks() == 1 ? " chunk\n" : " chunks\n");
  }
  if (!status.state.layouts().empty()) {
    text += "these totals omit replicated chunks under 1 MiB\n";
  }
  text += CodedOverheadLine(status.state);
  const std::string conversion = ConversionText(status.state);
  if (!conversion.empty()) {
    absl::StrAppend(&text, conversion, "\n");
  } else if (!status.state.waiting_for().empty()) {
    absl::StrAppend(&notes, "note: ", PrintableText(status.state.waiting_for()), "\n");
  } else if (status.state.converting() && status.state.bundles()) {
    text += "converting: recent changes; small objects stay replicated until they are bundled\n";
  }
  return text + notes;
}

std::string FsckFindingText(const v1::FsckResponse::Finding& finding, const ServerNames& names) {
  static constexpr std::array kKinds = {"?",         "lost",        "short",
                                        "corrupt",   "quarantined", "surplus",
                                        "misplaced", "missing",     "unchecked"};
  const auto kind = static_cast<size_t>(finding.kind());
  std::string text = absl::StrCat(ChunkHandle(finding.handle()).ToString(), "  ",
                                  kKinds[kind < kKinds.size() ? kind : 0]);
  if (!finding.key().empty()) absl::StrAppend(&text, "  ", PrintableKey(finding.key()));
  if (finding.version_id() != 0) {
    absl::StrAppend(&text, " (version ", VersionIdText(finding.version_id()), ")");
  }
  if (!finding.server_id().empty()) {
    absl::StrAppend(&text, "  on ", PrintableText(names(finding.server_id())));
  }
  return absl::StrCat(text, "  ", finding.text(), "\n");
}

std::string ExplanationText(const v1::ExplainResponse& explanation, const ServerNames& names) {
  std::string text;
  if (explanation.has_object()) {
    const v1::ObjectInfo& object = explanation.object();
    const bool coded = absl::c_any_of(explanation.chunks(), [](const v1::ChunkExplanation& chunk) {
      return chunk.parity_fragments() > 0;
    });
    const bool bundled =
        !explanation.chunks().empty() &&
        absl::c_all_of(explanation.chunks(), [](const v1::ChunkExplanation& chunk) {
          return absl::StartsWith(chunk.standing(), "member of ");
        });
    const std::string wanted =
        coded     ? "erasure-coded"
        : bundled ? "bundled"
                  : Quantity(object.wanted_replicas(), "replica wanted", "replicas wanted");
    absl::StrAppend(&text, PrintableKey(object.key()), ": generation ", object.generation(), ", ",
                    FormatBytes(object.size_bytes()),
                    object.is_inline()
                        ? std::string(", kept with the metadata")
                        : absl::StrCat(" in ", Quantity(object.chunk_count(), "chunk", "chunks"),
                                       ", ", wanted));
    for (const v1::UserMetadata& entry : object.metadata()) {
      if (entry.name() == kStorageClassEntry) text += ", class " + PrintableText(entry.value());
    }
    text += "\n";
  }
  if (explanation.has_server()) {
    const v1::ServerStatus& server = explanation.server();
    absl::StrAppend(&text, server.name().empty() ? server.server_id() : names(server.server_id()),
                    " at ", server.address(), ": ", LivenessName(server.liveness()), ", ",
                    Quantity(server.chunk_count(), "chunk", "chunks"), ", ",
                    FormatBytes(server.used_bytes()), " of ", FormatBytes(server.capacity_bytes()),
                    server.quarantined_count() > 0
                        ? absl::StrCat(", ", server.quarantined_count(), " quarantined")
                        : std::string(),
                    "\n");
  }
  for (const std::string& note : explanation.notes()) {
    absl::StrAppend(&text, explanation.has_server() ? "  " : "", note, "\n");
  }
  for (const v1::ChunkExplanation& chunk : explanation.chunks())
    text += ChunkText(chunk, "", names);
  return text;
}

}  // namespace ballast::client
