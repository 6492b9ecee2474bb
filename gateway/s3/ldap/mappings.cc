// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/ldap/mappings.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "client/admin/records.h"
#include "client/records/envelope.h"
#include "common/base/status_macros.h"
#include "gateway/s3/ldap/dn.h"

namespace ballast::s3::ldap {
namespace {

nlohmann::json EncodeTable(const MappingTable& table) {
  nlohmann::json encoded = nlohmann::json::object();
  for (const auto& entry : table) {
    std::vector<std::string> policies = entry.second.policies;
    client::NormalizeNames(policies);
    if (!policies.empty()) encoded[entry.second.dn] = policies;
  }
  return encoded;
}

MappingTable DecodeTable(const nlohmann::json& encoded) {
  MappingTable table;
  for (auto& [dn, policies] : encoded.get<std::map<std::string, std::vector<std::string>>>())
    table[DnKey(dn)] = {dn, std::move(policies)};
  return table;
}

absl::StatusOr<Mappings> ReadMappingsRecord(client::Client& client, uint64_t& generation) {
  const auto record = client::Records(client).Read(kMappingsKey);
  if (absl::IsNotFound(record.status())) return Mappings();
  RETURN_IF_ERROR(record.status());
  generation = record->generation;
  return DecodeMappings(record->text);
}

}  // namespace

absl::StatusOr<Mapping*> MappingOf(MappingTable& table, absl::string_view dn) {
  ASSIGN_OR_RETURN(std::string normalized, NormalizeDn(dn));
  return &table.try_emplace(DnKey(dn), Mapping{std::move(normalized), {}}).first->second;
}

std::string EncodeMappings(const Mappings& mappings) {
  const nlohmann::json record = {{"users", EncodeTable(mappings.users)},
                                 {"groups", EncodeTable(mappings.groups)}};
  return client::RecordText(record);
}

absl::StatusOr<Mappings> DecodeMappings(absl::string_view text) {
  try {
    const nlohmann::json record = nlohmann::json::parse(text);
    return Mappings{DecodeTable(record.at("users")), DecodeTable(record.at("groups"))};
  } catch (const nlohmann::json::exception&) {
    return absl::DataLossError("the record of the policies of LDAP users and groups is damaged");
  }
}

absl::StatusOr<Mappings> ReadMappings(client::Client& client) {
  uint64_t generation = 0;
  return ReadMappingsRecord(client, generation);
}

absl::Status ChangeMappings(client::Client& client,
                            absl::FunctionRef<absl::Status(Mappings&)> change) {
  return client::RepeatOnConflict([&]() -> absl::Status {
    uint64_t generation = 0;
    ASSIGN_OR_RETURN(Mappings mappings, ReadMappingsRecord(client, generation));
    const std::string before = EncodeMappings(mappings);
    RETURN_IF_ERROR(change(mappings));
    const std::string after = EncodeMappings(mappings);
    if (after == before) return absl::OkStatus();
    return client::Records(client).Store(kMappingsKey, after, generation).status();
  });
}

}  // namespace ballast::s3::ldap
