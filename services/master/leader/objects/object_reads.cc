// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/objects/object_reads.h"

#include <optional>
#include <queue>
#include <string>
#include <tuple>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "common/base/status_macros.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"
#include "common/types/error_texts.h"
#include "common/types/ids.h"
#include "common/types/limits.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/forks.h"
#include "services/master/leader/erasure/stripe_scrub.h"
#include "services/master/metadata/chunks/bundle_table.h"
#include "services/master/metadata/commands.h"
#include "services/master/metadata/database/stored_listing.h"
#include "services/master/metadata/events/event_calls.h"
#include "services/master/metadata/events/pending_keys.h"
#include "services/master/metadata/objects/rule_table.h"
#include "services/master/metadata/requests.h"

namespace ballast::master {
namespace {

template <typename Request, typename Response>
void AddChunks(const MasterMachine& machine, const std::vector<MasterMachine::ChunkView>& chunks,
               const PlacementView& view, const Request& request, Response& response) {
  size_t coded_bytes = 0;
  for (const MasterMachine::ChunkView& chunk : chunks) {
    if (coded_bytes > kReplyBytesTarget / 2) return;
    v1::ChunkInfo& info = *response.add_chunks();
    FillInfo(chunk, info);
    LocateChunk(machine.FindShard(chunk.handle.shard())->chunks(), chunk.handle, view,
                {request.with_stripes(), request.with_content()}, info);
    if (info.has_stripe() || !info.assemblers().empty()) coded_bytes += info.ByteSizeLong();
  }
}

// A page of a listing ends when it takes this much memory, at the master and again at its caller.
constexpr size_t kListedBytesTarget = MiB(1);

// A short entry of metadata takes many times its encoded size.
template <typename Info>
size_t ListedBytesOf(const Info& info) {
  constexpr size_t kMetadataEntryBytes = 144;
  return info.ByteSizeLong() + kMetadataEntryBytes * static_cast<size_t>(info.metadata_size());
}

size_t PageLimit(uint32_t limit) { return limit == 0 ? kListPageMax : limit; }

void FillInfo(const Draft& upload, v1::UploadInfo& info) {
  info.set_key(upload.key);
  info.set_upload_id(upload.id.value());
  info.set_begun_unix_ms(upload.modified_unix_ms);
  info.set_wanted_replicas(upload.wanted_replicas);
  ToProtos(upload.metadata, *info.mutable_metadata());
}

// `list(after, limit)` returns a ListPage.
template <typename Request, typename Response, typename List>
void FillPage(const Request& request, Response& response, absl::string_view hidden,
              const List& list) {
  const size_t limit = PageLimit(request.limit());
  ListPage page = list(request.start_after(), limit);
  const auto is_hidden = [hidden](const ListEntry& entry) {
    return absl::StartsWith(entry.key, hidden);
  };
  const auto first_hidden =
      hidden.empty() ? page.entries.end() : absl::c_find_if(page.entries, is_hidden);
  ListPage rest;
  if (first_hidden != page.entries.end()) {
    // The page is filled from behind them: callers continue after its last entry.
    page.entries.erase(first_hidden, page.entries.end());
    const std::string behind = std::string(hidden) + '\xff';  // no key contains this byte
    rest = list(behind, limit - page.entries.size());
    page.entries.insert(page.entries.end(), rest.entries.begin(), rest.entries.end());
    page.more = rest.more;
  }
  response.set_more(page.more);
  size_t bytes = 0;
  for (const ListEntry& entry : page.entries) {
    if (bytes > kListedBytesTarget) {
      response.set_more(true);
      return;
    }
    v1::ObjectInfo& info = *response.add_objects();
    if (entry.object != nullptr) {
      master::FillInfo(*entry.object, info);
    } else {
      info.set_key(std::string(entry.key));
      info.set_is_folder(true);
    }
    bytes += ListedBytesOf(info);
  }
}

template <typename Request, typename Response>
absl::AnyInvocable<absl::Status()> PlanPage(PageReader read, const Request& request,
                                            Response& response, absl::string_view hidden) {
  return [read = std::move(read), &request, &response, hidden]() mutable {
    absl::Status status;
    FillPage(request, response, hidden, [&](const std::string& after, size_t limit) {
      absl::StatusOr<ListPage> page = read(after, limit);
      status.Update(page.status());
      return std::move(page).value_or(ListPage());
    });
    return status;
  };
}

template <typename Request>
absl::StatusOr<FoundVersion> FindRequested(const MasterMachine& machine, const PlacementView& view,
                                           const Request& request) {
  const std::optional<uint64_t> version_id =
      request.has_version_id() ? std::optional(request.version_id()) : std::nullopt;
  if (!request.has_as_of()) {
    ASSIGN_OR_RETURN(FoundVersion found, FindOwnOrInherited(machine, request.key(), version_id));
    if (!view.DeleteIfLost(*found.record)) return found;
    return MakeError(v1::REASON_OBJECT_NOT_FOUND,
                     "the object was expendable, and its disk is gone");
  }
  ASSIGN_OR_RETURN(const auto* record,
                   FindAsOf(machine, request.key(), version_id, request.as_of()));
  return FoundVersion{record};
}

void Describe(const MasterMachine& machine, absl::string_view key, const FoundVersion& found,
              v1::ObjectInfo& info) {
  const ObjectRecord& object = *found.record;
  master::FillInfo(object, info);
  if (found.source.has_value()) {
    Inherit(BucketOfKey(key), *found.source, info);
    return info.set_noncurrent_unix_ms(found.noncurrent_unix_ms);
  }
  info.set_replication_state(
      ReplicationStateOf(*machine.FindShard(machine.ShardOf(object.key())), object));
}

struct ServedShards {
  ShardSet set;
  uint32_t count = 0;
};

ServedShards FindServedShards(const MasterMachine& machine) {
  ServedShards served{ShardSet(machine.shard_count())};
  machine.ForEachServedShard([&](const Shard& shard) {
    served.set.Add(shard.id());
    ++served.count;
  });
  return served;
}

using ServerLocations = std::vector<v1::ReplicaLocation>;

auto ReadableIn(const PlacementView& view) {
  return [&view](ChunkHandle handle, const ChunkRecord& record) {
    return view.ReadableReplicas(handle, record);
  };
}

auto TrustedIn(const PlacementView& view) {
  return [&view](const v1::ReplicaLocation& server) {
    return !view.IsDoubted(ServerIndex(server.server_index()));
  };
}

void AppendLocations(ServerLocations servers,
                     google::protobuf::RepeatedPtrField<v1::ReplicaLocation>& out) {
  for (v1::ReplicaLocation& server : servers) {
    const bool is_listed = absl::c_any_of(out, [&](const v1::ReplicaLocation& listed) {
      return listed.server_index() == server.server_index();
    });
    if (!is_listed && static_cast<uint32_t>(out.size()) < kReplicasMax) out.Add(std::move(server));
  }
}

// None if the chunk cannot be decoded.
ServerLocations HoldersOfFragments(const v1::Stripe& stripe) {
  ServerLocations holders;
  if (CountReadableFragments(stripe) < stripe.data_fragments()) return holders;
  for (const v1::Stripe::Fragment& fragment : stripe.fragments()) {
    holders.insert(holders.end(), fragment.replicas().begin(), fragment.replicas().end());
  }
  return holders;
}

// None if the member is lost. While it is readable, m are named: one of them survives what the bundle does.
ServerLocations HoldersOfOtherPieces(const ChunkTable& table, const Bundle& bundle,
                                     ChunkHandle member, bool is_readable,
                                     const PlacementView& view) {
  ServerLocations holders;
  uint32_t trusted = 0;
  const uint32_t own = bundle.IndexOf(member.sequence());
  for (uint32_t step = 1; step < bundle.piece_count(); ++step) {
    const ChunkHandle piece(member.shard(), bundle.piece((own + step) % bundle.piece_count()));
    ServerLocations replicas = view.ReadableReplicas(piece, *table.Get(piece.sequence()));
    if (replicas.empty()) continue;
    holders.push_back(std::move(replicas.front()));
    // A further replica, as in a draining bundle, may be on the server of another piece.
    if (replicas.size() == 1 && TrustedIn(view)(holders.back())) ++trusted;
    if (is_readable && trusted == bundle.profile.parity) break;
  }
  if (!is_readable && holders.size() < bundle.profile.data) holders.clear();
  return holders;
}

ServerLocations AssemblersAmong(ServerLocations servers, const PlacementView& view) {
  absl::c_stable_partition(servers, TrustedIn(view));
  return servers;
}

template <typename Parts>
void NameDoubted(const Parts& parts, const PlacementView& view, v1::Stripe& stripe) {
  for (const auto& part : parts) {
    for (const v1::ReplicaLocation& server : part.replicas()) {
      if (!TrustedIn(view)(server)) stripe.add_doubted_servers(server.server_index());
    }
  }
}

}  // namespace

std::string ListedShards(const MasterMachine& machine) {
  const ServedShards served = FindServedShards(machine);
  return served.count == machine.shard_count() ? std::string() : served.set.bytes();
}

absl::AnyInvocable<absl::Status()> PlanListAsOf(const MasterMachine& machine,
                                                const v1::ListObjectsRequest& request,
                                                v1::ListObjectsResponse& response) {
  response.set_shards(ListedShards(machine));
  return PlanPage(PlanPagesAsOf(machine, request), request, response, "");
}

absl::AnyInvocable<absl::Status()> PlanListOfFork(const MasterMachine& machine,
                                                  ForkListings& listings,
                                                  const v1::ListObjectsRequest& request,
                                                  v1::ListObjectsResponse& response) {
  const std::optional<v1::ForkSource> source = ForkSourceOf(machine, request.prefix());
  if (!source.has_value()) return nullptr;
  absl::StatusOr<PageReader> read = listings.Plan(machine, *source, request);
  if (!read.ok()) return [status = read.status()] { return status; };
  return [fill = PlanPage(*std::move(read), request, response, ""), source = *source, &request,
          &response]() mutable -> absl::Status {
    RETURN_IF_ERROR(fill());
    const absl::string_view fork = BucketOfKey(request.prefix());
    for (v1::ObjectInfo& object : *response.mutable_objects()) {
      if (BucketOfKey(object.key()) != fork) Inherit(fork, source, object);
    }
    return absl::OkStatus();
  };
}

absl::Status ReadInfo(const MasterMachine& machine, const PlacementView& view,
                      const v1::StatObjectRequest& request, v1::StatObjectResponse& response) {
  ASSIGN_OR_RETURN(const FoundVersion found, FindRequested(machine, view, request));
  Describe(machine, request.key(), found, *response.mutable_object());
  if (request.has_part_index()) {
    const mlog::EntryNotes notes = NotesOf(*found.record);
    const absl::string_view all = notes.part_digests();
    response.set_part_digest(std::string(
        absl::ClippedSubstr(all, request.part_index() * kPartDigestBytes, kPartDigestBytes)));
  }
  return absl::OkStatus();
}

absl::Status ReadObject(const MasterMachine& machine, const PlacementView& view,
                        const v1::GetObjectRequest& request, v1::GetObjectResponse& response) {
  ASSIGN_OR_RETURN(const FoundVersion found, FindRequested(machine, view, request));
  const ObjectRecord* const object = found.record;
  if (object->value_lost()) return LostContentError();
  if (!request.with_content()) RETURN_IF_ERROR(CheckIsPlaintext(*object));
  Describe(machine, request.key(), found, *response.mutable_object());
  response.set_inline_data(std::string(object->inline_data()));
  if (object->is_inline()) return absl::OkStatus();
  const MasterMachine::ChunkPlace first{.offset_bytes = request.offset_bytes(),
                                        .length_bytes = request.length_bytes()};
  ASSIGN_OR_RETURN(const auto chunks,
                   machine.FindChunks(object->key(), object->generation(), first, kChunkPageMax));
  AddChunks(machine, chunks, view, request, response);
  return absl::OkStatus();
}

absl::Status ReadChunks(const MasterMachine& machine, const PlacementView& view,
                        const v1::GetChunksRequest& request, v1::GetChunksResponse& response) {
  if (!request.with_content()) {
    ASSIGN_OR_RETURN(const Shard* shard, machine.Serving(machine.ShardOf(request.key())));
    const Generation generation(request.generation());
    const ObjectRecord* const object = shard->FindGeneration(request.key(), generation);
    if (object != nullptr) RETURN_IF_ERROR(CheckIsPlaintext(*object));
  }
  MasterMachine::ChunkPlace first{.position = request.first_position(),
                                  .length_bytes = request.length_bytes()};
  if (request.has_offset_bytes()) first.offset_bytes = request.offset_bytes();
  ASSIGN_OR_RETURN(
      const auto chunks,
      machine.FindChunks(request.key(), Generation(request.generation()), first, request.count()));
  AddChunks(machine, chunks, view, request, response);
  return absl::OkStatus();
}

void ReadList(const MasterMachine& machine, const v1::ListObjectsRequest& request,
              v1::ListObjectsResponse& response, absl::string_view hidden) {
  response.set_shards(ListedShards(machine));
  FillPage(request, response, hidden, [&](const std::string& after, size_t limit) {
    return machine.List({request.prefix(), after, request.delimiter(), limit});
  });
}

absl::AnyInvocable<absl::Status()> PlanList(const MasterMachine& machine,
                                            const v1::ListObjectsRequest& request,
                                            v1::ListObjectsResponse& response,
                                            absl::string_view hidden) {
  const std::vector<const ObjectTable*> tables = machine.ServedObjects();
  if (tables.empty() || tables.front()->database() == nullptr) return nullptr;
  response.set_shards(ListedShards(machine));
  PageReader read = [listing = std::make_unique<StoredListing>(tables, request.prefix()), &request](
                        const std::string& after, size_t limit) {
    return listing->List({request.prefix(), after, request.delimiter(), limit});
  };
  return PlanPage(std::move(read), request, response, hidden);
}

absl::AnyInvocable<absl::Status()> PlanList(const MasterMachine& machine,
                                            const v1::ListVersionsRequest& request,
                                            v1::ListVersionsResponse& response,
                                            absl::string_view hidden) {
  PageReader read = PlanVersionPages(machine, request);
  if (!read) return nullptr;
  response.set_shards(ListedShards(machine));
  return PlanPage(std::move(read), request, response, hidden);
}

void ReadVersions(const MasterMachine& machine, const v1::ListVersionsRequest& request,
                  v1::ListVersionsResponse& response, absl::string_view hidden) {
  response.set_shards(ListedShards(machine));
  FillPage(request, response, hidden, [&](const std::string& after, size_t limit) {
    v1::ListVersionsRequest rest = request;
    rest.set_start_after(after);
    return ListVersions(machine, rest, limit);
  });
}

void ReadUsage(const MasterMachine& machine, const v1::GetUsageRequest& request,
               v1::GetUsageResponse& response) {
  const std::vector<std::string> buckets(request.buckets().begin(), request.buckets().end());
  for (v1::BucketUsage& usage : UsageOf(machine, buckets)) *response.add_usage() = std::move(usage);
  if (request.with_totals()) *response.mutable_totals() = TotalUsage(machine);
  response.set_shards(ListedShards(machine));
}

absl::Status ReadParts(const MasterMachine& machine, const v1::ListPartsRequest& request,
                       v1::ListPartsResponse& response) {
  ASSIGN_OR_RETURN(const Shard* shard, machine.Serving(machine.ShardOf(request.key())));
  const Draft* const upload = shard->drafts().Find(DraftId(request.upload_id()));
  if (upload == nullptr || !upload->is_upload() || upload->key != request.key()) {
    return MakeError(v1::REASON_DRAFT_ENDED, "no such upload, or it has ended");
  }
  FillInfo(*upload, *response.mutable_upload());
  const size_t limit = PageLimit(request.limit());
  shard->drafts().ForEachPart(upload->id, request.after_number() + 1, [&](const Draft& part) {
    if (!part.finished()) return true;
    if (static_cast<size_t>(response.parts_size()) == limit) {
      response.set_more(true);
      return false;
    }
    v1::PartInfo& info = *response.add_parts();
    info.set_part_id(part.id.value());
    info.set_part_number(part.part_number);
    info.set_size_bytes(part.prefix_bytes());
    info.set_crc32c(part.prefix_crc32c().value);
    info.set_modified_unix_ms(part.modified_unix_ms);
    ToProtos(part.metadata, *info.mutable_metadata());
    return true;
  });
  return absl::OkStatus();
}

void ReadUploads(const MasterMachine& machine, const v1::ListUploadsRequest& request,
                 v1::ListUploadsResponse& response) {
  const size_t limit = PageLimit(request.limit());
  // Also if they are all, because a master of 1.1 leaves the field empty for any shards.
  response.set_shards(FindServedShards(machine).set.bytes());
  // A merge of the shards: the heap has the next upload of each.
  using Next = std::pair<const Draft*, const Shard*>;
  const auto is_later = [](const Next& a, const Next& b) {
    return std::tie(a.first->key, a.first->id) > std::tie(b.first->key, b.first->id);
  };
  std::priority_queue<Next, std::vector<Next>, decltype(is_later)> heap(is_later);
  const auto advance = [&](const Shard& shard, const std::string& key, DraftId id) {
    shard.drafts().ForEachUpload(key, id, [&](const Draft& upload) {
      if (absl::StartsWith(upload.key, request.prefix())) heap.emplace(&upload, &shard);
      return false;
    });
  };
  const bool is_behind = request.after_key() >= request.prefix();
  machine.ForEachServedShard([&](const Shard& shard) {
    advance(shard, is_behind ? request.after_key() : request.prefix(),
            DraftId(is_behind ? request.after_upload_id() : 0));
  });
  size_t bytes = 0;
  while (!heap.empty()) {
    const auto [upload, shard] = heap.top();
    heap.pop();
    advance(*shard, upload->key, upload->id);
    if (static_cast<size_t>(response.uploads_size()) == limit || bytes > kListedBytesTarget) {
      response.set_more(true);
      return;
    }
    FillInfo(*upload, *response.add_uploads());
    bytes += ListedBytesOf(*response.uploads().rbegin());
  }
}

void LocateChunk(const ChunkTable& table, ChunkHandle chunk, const PlacementView& view,
                 ReaderAbilities reader, v1::ChunkInfo& info) {
  const ChunkRecord record = *table.GetChunk(chunk.sequence());
  const std::optional<ChunkContent> content = table.ContentOf(chunk.sequence());
  const bool needs_view = content.has_value() && !reader.with_content;
  info.set_handle((needs_view ? ViewOf(chunk) : chunk).value());
  info.set_length_bytes(content.has_value() ? content->length_bytes : record.length_bytes());
  info.set_crc32c((content.has_value() ? content->crc32c : record.crc32c()).value);
  if (content.has_value() && reader.with_content) {
    info.mutable_stored()->set_length_bytes(record.length_bytes());
    info.mutable_stored()->set_crc32c(record.crc32c().value);
  }
  if (record.stripe().has_value()) {
    v1::Stripe stripe = DescribeStripe(table, chunk, ReadableIn(view));
    if (needs_view) {
      AppendLocations(AssemblersAmong(HoldersOfFragments(stripe), view), *info.mutable_replicas());
    } else if (reader.with_stripes) {
      *info.mutable_stripe() = std::move(stripe);
    } else {
      AppendLocations(HoldersOfFragments(stripe), *info.mutable_replicas());
    }
    return;
  }
  ServerLocations holders = view.ReadableReplicas(chunk, record);
  ServerLocations others;
  if (const std::optional<Bundle> bundle = table.bundles().Of(chunk.sequence())) {
    others = HoldersOfOtherPieces(table, *bundle, chunk, !holders.empty(), view);
  }
  const bool avoids_holders =
      !reader.with_content && !others.empty() && absl::c_none_of(holders, TrustedIn(view));
  if (needs_view || avoids_holders) {
    holders.insert(holders.end(), others.begin(), others.end());
    return AppendLocations(AssemblersAmong(std::move(holders), view), *info.mutable_replicas());
  }
  for (v1::ReplicaLocation& holder : holders) *info.add_replicas() = std::move(holder);
  if (!others.empty() && (reader.with_content || !reader.with_stripes)) {
    AppendLocations(AssemblersAmong(std::move(others), view),
                    reader.with_content ? *info.mutable_assemblers() : *info.mutable_replicas());
  }
}

absl::StatusOr<v1::Stripe> DescribeForAssembler(const ChunkTable& table, ChunkHandle chunk,
                                                bool for_view, const PlacementView& view) {
  const auto record = table.GetChunk(chunk.sequence());
  const std::optional<Bundle> bundle = table.bundles().Of(chunk.sequence());
  if (!record.has_value() || !(for_view || record->stripe().has_value() || bundle.has_value())) {
    return MakeError(v1::REASON_CHUNK_NOT_FOUND, "this group has no such stripe");
  }
  v1::Stripe stripe = DescribeStripe(table, chunk, ReadableIn(view));
  if (const std::optional<ChunkContent> content = table.ContentOf(chunk.sequence())) {
    stripe.mutable_content()->set_length_bytes(content->length_bytes);
    stripe.mutable_content()->set_crc32c(content->crc32c.value);
  }
  if (bundle.has_value()) {
    *stripe.mutable_bundle() = DescribeBundle(table, chunk.shard(), *bundle, ReadableIn(view));
    NameDoubted(stripe.bundle().pieces(), view, stripe);
  } else if (for_view) {
    NameDoubted(stripe.fragments(), view, stripe);
  }
  return stripe;
}

}  // namespace ballast::master
