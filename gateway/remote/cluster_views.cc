// SPDX-License-Identifier: Apache-2.0
#include "gateway/remote/cluster_views.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/routing/shard_router.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::gateway {
namespace {

std::string NameOf(const std::string& name, const std::string& id) {
  return name.empty() ? id : name;
}

std::vector<BalanceReport::Row> RowsOf(
    const google::protobuf::RepeatedPtrField<v1::ServerUtilization>& servers) {
  std::vector<BalanceReport::Row> rows;
  for (const v1::ServerUtilization& server : servers) {
    rows.push_back({NameOf(server.name(), server.server_id()), server.utilization_pct()});
  }
  return rows;
}

}  // namespace

std::vector<ServerRow> RowsOf(const v1::ListServersResponse& response) {
  std::vector<ServerRow> rows;
  for (const v1::ServerStatus& server : response.servers()) {
    if (server.admin_state() == v1::SERVER_STATE_REMOVED) {
      continue;
    }
    const bool alive = server.liveness() != v1::LIVENESS_DEAD;
    rows.push_back({.server = NameOf(server.name(), server.server_id()),
                    .alive = alive,
                    .chunk_count = alive ? server.chunk_count() : 0,
                    .last_heartbeat_ms_ago = server.last_heartbeat_ms_ago()});
  }
  std::ranges::stable_sort(rows, {}, &ServerRow::server);
  return rows;
}

BalanceReport BalanceOf(const v1::CheckBalanceResponse& response) {
  return {.average_utilization_pct = response.average_utilization_pct(),
          .overloaded = RowsOf(response.overloaded()),
          .underloaded = RowsOf(response.underloaded())};
}

void WriteReplicaLists(absl::Span<const HeldReplica> held, const ReplicaFacts& facts,
                       google::protobuf::RepeatedPtrField<v1::ShardReport>* lists) {
  for (size_t i = 0; i < held.size();) {
    const ShardId shard = held[i].handle.shard();
    v1::ShardReport* const list = lists->Add();
    list->set_shard(shard.value());
    list->set_full_begin(true);
    list->set_full_end(true);
    ReplicaDigest digest;
    for (; i < held.size() && held[i].handle.shard() == shard; ++i) {
      ReplicaFacts one = facts;
      one.corrupt = facts.corrupt || held[i].corrupt;
      v1::ReplicaReport* const replica = list->add_replicas();
      replica->set_handle(held[i].handle.value());
      replica->set_length_bytes(one.length_bytes);
      replica->set_crc32c(one.crc32c);
      replica->set_corrupt(one.corrupt);
      replica->set_verified(!one.corrupt);
      digest.Add(held[i].handle, one);
    }
    list->set_digest(digest.value());
    list->set_replica_count(static_cast<uint64_t>(list->replicas_size()));
  }
}

std::string ServerIdOf(absl::string_view cluster_id, absl::string_view name) {
  // Two hashes of the same text. Line breaks separate its parts: neither an id nor a name that can
  // be registered has one.
  const std::string text = absl::StrCat("ballast gateway server\n", cluster_id, "\n", name);
  uint64_t high = StableHash(absl::StrCat("1\n", text));
  uint64_t low = StableHash(absl::StrCat("2\n", text));
  high = (high & ~uint64_t{0xF000}) | 0x8000;                // version 8
  low = (low & ~(uint64_t{3} << 62)) | (uint64_t{2} << 62);  // RFC 9562, its variant
  return absl::StrFormat("%08x-%04x-%04x-%04x-%012x", high >> 32, (high >> 16) & 0xFFFF,
                         high & 0xFFFF, low >> 48, low & 0xFFFFFFFFFFFF);
}

}  // namespace ballast::gateway
