// SPDX-License-Identifier: Apache-2.0
#include "catalog/identity/named_policies.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "catalog/records/decoded_records.h"
#include "catalog/records/records.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/objects/key.h"

namespace ballast::client {
namespace {

constexpr size_t kPolicyNameBytesMax = 128;

struct BuiltInPolicy {
  absl::string_view name;
  absl::string_view statements;
};

// They have the names and rights of MinIO's.
constexpr BuiltInPolicy kBuiltInPolicies[] = {
    {"consoleAdmin",
     R"({"Effect":"Allow","Action":["admin:*"]},{"Effect":"Allow","Action":["kms:*"]},)"
     R"({"Effect":"Allow","Action":["s3:*"],"Resource":["arn:aws:s3:::*"]})"},
    {"diagnostics",
     R"({"Effect":"Allow","Action":["admin:BandwidthMonitor","admin:ConsoleLog","admin:OBDInfo",)"
     R"("admin:Profiling","admin:Prometheus","admin:ServerInfo","admin:ServerTrace",)"
     R"("admin:TopLocksInfo"],"Resource":["arn:aws:s3:::*"]})"},
    {"readonly", R"({"Effect":"Allow","Action":["s3:GetBucketLocation","s3:GetObject"],)"
                 R"("Resource":["arn:aws:s3:::*"]})"},
    {"readwrite", R"({"Effect":"Allow","Action":["s3:*"],"Resource":["arn:aws:s3:::*"]})"},
    {"writeonly", R"({"Effect":"Allow","Action":["s3:PutObject"],"Resource":["arn:aws:s3:::*"]})"},
};

NamedPolicy PolicyOf(const BuiltInPolicy& built_in) {
  return {std::string(built_in.name),
          absl::StrCat(R"({"Version":"2012-10-17","Statement":[)", built_in.statements, "]}"),
          true};
}

Records PolicyRecords(Client& client) { return {client, kNamedPolicyDirectory}; }

absl::Status NoSuchPolicy(absl::string_view name) {
  return absl::NotFoundError(absl::StrCat("no such policy: '", name, "'"));
}

nlohmann::json PolicyRecord(const NamedPolicy& policy) {
  return {{"policy", policy.text},
          {"created_unix_ms", policy.created_unix_ms},
          {"updated_unix_ms", policy.updated_unix_ms}};
}

absl::StatusOr<NamedPolicy> DecodePolicy(absl::string_view name, const Records::Record& stored) {
  const auto record = nlohmann::json::parse(stored.text, nullptr, /*allow_exceptions=*/false);
  if (!HasShapeOf(record, PolicyRecord({})))
    return absl::DataLossError(absl::StrCat("the record of policy '", name, "' is damaged"));
  return NamedPolicy{std::string(name),         record["policy"],          false,
                     record["created_unix_ms"], record["updated_unix_ms"], stored.generation};
}

}  // namespace

bool IsPolicyRecord(const std::string& text) { return DecodePolicy("", {text}).ok(); }

absl::Status ValidatePolicyName(absl::string_view name) {
  const auto fits = [](char c) { return absl::ascii_isgraph(c) && c != ','; };
  return !name.empty() && name.size() <= kPolicyNameBytesMax && std::ranges::all_of(name, fits)
             ? absl::OkStatus()
             : InvalidArgument(
                   "a policy name must be 1 to 128 printable ASCII characters without spaces and "
                   "commas");
}

absl::StatusOr<NamedPolicy> NamedPolicies::Put(const std::string& name, const std::string& text) {
  return PutIf(name, text, [](const NamedPolicy&) { return absl::OkStatus(); });
}

absl::StatusOr<NamedPolicy> NamedPolicies::PutIf(
    const std::string& name, const std::string& text,
    absl::FunctionRef<absl::Status(const NamedPolicy&)> check) {
  RETURN_IF_ERROR(ValidatePolicyName(name));
  NamedPolicy policy;
  RETURN_IF_ERROR(RepeatOnConflict([&]() -> absl::Status {
    const absl::StatusOr<NamedPolicy> found = Find(name);
    const bool is_lost = IsUnreadableRecord(found.status());
    if (!is_lost && !absl::IsNotFound(found.status())) RETURN_IF_ERROR(found.status());
    policy = found.value_or(NamedPolicy{name, ""});
    RETURN_IF_ERROR(check(policy));
    if (found.ok() && policy.text == text) return absl::OkStatus();
    policy.text = text;
    policy.built_in = false;
    policy.updated_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()));
    if (policy.generation == 0) policy.created_unix_ms = policy.updated_unix_ms;
    if (is_lost) {
      ASSIGN_OR_RETURN(
          const v1::ObjectInfo lost,
          client_.Stat(absl::StrCat(kReservedPrefix, kNamedPolicyDirectory, "/", name)));
      policy.generation = lost.generation();
    }
    return PolicyRecords(client_).Write(name, PolicyRecord(policy), policy.generation);
  }));
  return policy;
}

absl::StatusOr<NamedPolicy> NamedPolicies::Find(absl::string_view name) {
  if (!ValidatePolicyName(name).ok()) return NoSuchPolicy(name);
  const absl::StatusOr<Records::Record> stored = PolicyRecords(client_).Read(name);
  if (stored.ok()) return DecodePolicy(name, *stored);
  if (!absl::IsNotFound(stored.status())) return stored.status();
  for (const BuiltInPolicy& built_in : kBuiltInPolicies) {
    if (built_in.name == name) return PolicyOf(built_in);
  }
  return NoSuchPolicy(name);
}

absl::StatusOr<std::vector<NamedPolicy>> NamedPolicies::List() {
  static auto* const decoded = new DecodedRecords(kNamedPolicyDirectory);
  std::vector<NamedPolicy> policies;
  std::vector<BuiltInPolicy> not_hidden(std::begin(kBuiltInPolicies), std::end(kBuiltInPolicies));
  const auto add = [&](const std::string& name, const absl::StatusOr<NamedPolicy>& policy) {
    if (policy.ok()) policies.push_back(*policy);
    std::erase_if(not_hidden, [&name](const BuiltInPolicy& one) { return one.name == name; });
  };
  RETURN_IF_ERROR(decoded->ForEach<absl::StatusOr<NamedPolicy>>(client_, DecodePolicy, add));
  for (const BuiltInPolicy& built_in : not_hidden) policies.push_back(PolicyOf(built_in));
  std::ranges::sort(policies, {}, &NamedPolicy::name);
  return policies;
}

absl::Status NamedPolicies::Remove(const std::string& name) {
  if (!ValidatePolicyName(name).ok()) return NoSuchPolicy(name);
  absl::Status status = PolicyRecords(client_).Remove(name);
  if (!absl::IsNotFound(status)) return status;
  RETURN_IF_ERROR(Find(name).status());
  return absl::FailedPreconditionError(absl::StrCat("policy '", name, "' is built in"));
}

}  // namespace ballast::client
