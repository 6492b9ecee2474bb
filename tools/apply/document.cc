// SPDX-License-Identifier: Apache-2.0
#include "tools/apply/document.h"

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/text_file.h"
#include "gateway/admin/rate_limits.h"
#include "gateway/s3/policy/policy.h"

namespace ballast::apply {
namespace {

using v1::admin::Identities;

// Only fixed times: with a duration, each run would extend the key's life.
std::optional<uint64_t> ReadExpiry(const Fields& fields) {
  const std::optional<std::string> text = fields.Text("expires");
  if (!text.has_value()) return std::nullopt;
  if (absl::EqualsIgnoreCase(*text, "never")) return 0;
  absl::Time time;
  if ((absl::ParseTime(absl::RFC3339_full, *text, &time, nullptr) ||
       absl::ParseTime("%Y-%m-%d %H:%M:%E*S%Ez", *text, &time, nullptr) ||
       absl::ParseTime("%Y-%m-%d", *text, &time, nullptr)) &&
      absl::ToUnixMillis(time) > 0 && time < absl::InfiniteFuture()) {
    return absl::ToUnixMillis(time);
  }
  fields.Refuse("expires", "must have the form 2030-01-31 or 2030-01-31T12:00:00Z, or be 'never'");
  return std::nullopt;
}

void SetNames(const std::vector<std::string>& names, Identities::Names& message) {
  message.mutable_names()->Assign(names.begin(), names.end());
}

class DocumentReader {
 public:
  DocumentReader(Document& document, Problems& problems)
      : document_(document), problems_(problems) {}

  void Read(const Node& root) {
    if (root.kind == Node::Kind::kNull) return Warn(1, "the file is empty");
    const Fields top(root, "the file",
                     {"buckets", "policies", "groups", "users", "keys", "integrations", "ldap"},
                     problems_);
    ReadSection(top, "buckets", &DocumentReader::ReadBucket);
    ReadSection(top, "policies", &DocumentReader::ReadPolicy);
    ReadSection(top, "groups", &DocumentReader::ReadGroup);
    ReadSection(top, "users", &DocumentReader::ReadUser);
    ReadSection(top, "keys", &DocumentReader::ReadKey);
    ReadSection(top, "integrations", &DocumentReader::ReadIntegration);
    ReadSection(top, "ldap", &DocumentReader::ReadLdapMapping);
  }

 private:
  void ReadSection(const Fields& top, absl::string_view name,
                   void (DocumentReader::*read)(const Node&)) {
    const Node* const section = top.Find(name);
    if (section == nullptr || section->kind == Node::Kind::kNull) return;
    for (const Node* const node : top.List(name).value_or(std::vector<const Node*>())) {
      if (problems_.AreTooMany()) return;
      (this->*read)(*node);
    }
  }

  void ReadIntegration(const Node& node) {
    document_.integrations.push_back({ReadIntegrationEntry(node, problems_), node.line});
    Register("integration", document_.integrations.back().value.entry(), node.line);
  }

  void ReadLdapMapping(const Node& node) {
    const auto mapping = ReadLdapEntry(node, problems_);
    document_.ldap_mappings.push_back({mapping, node.line});
    Register("DN", absl::AsciiStrToLower(mapping.user() + mapping.group()), node.line);
  }

  void Warn(int line, absl::string_view text) {
    document_.warnings.push_back(Located(document_.path, line, text));
  }

  std::string Register(const char* kind, const std::string& name, int line) {
    const auto [first, added] = document_.lines.emplace(std::pair(kind, name), line);
    if (!added && !name.empty()) {
      problems_.Add(line,
                    absl::StrCat("the ", kind, " '", name, "' is already in line ", first->second));
    }
    return name;
  }

  std::optional<std::string> PolicyOf(const Fields& fields) {
    std::optional<std::string> policy = fields.Policy();
    for (const std::string& warning : s3::iam::PolicyWarnings(policy.value_or("")))
      Warn(fields.line(), warning);
    return policy;
  }

  void ReadBucket(const Node& node) {
    const WantedBucket& bucket = document_.buckets.emplace_back(ReadBucketEntry(node, problems_));
    Register("bucket", bucket.name, bucket.line);
    if (!bucket.policy.has_value()) return;
    for (const std::string& warning : s3::iam::PolicyWarnings(bucket.policy->value, bucket.name))
      Warn(bucket.policy->line, warning);
  }

  void ReadPolicy(const Node& node) {
    const Fields fields(node, "a policy", {"name", "policy", "policy_file"}, problems_);
    Identities::Policy& policy = *document_.identities.add_policies();
    policy.set_name(Register("policy", fields.RequiredText("name"), node.line));
    policy.set_policy(PolicyOf(fields).value_or(""));
    if (!policy.name().empty() && fields.Find("policy") == nullptr &&
        fields.Find("policy_file") == nullptr)
      fields.Refuse("policy", "or 'policy_file' is required");
  }

  void ReadGroup(const Node& node) {
    const Fields fields(node, "a group", {"name", "policies", "members", "disabled"}, problems_);
    Identities::Group& group = *document_.identities.add_groups();
    group.set_name(Register("group", fields.RequiredText("name"), node.line));
    if (const auto names = fields.Texts("policies")) SetNames(*names, *group.mutable_policies());
    if (const auto flag = fields.Flag("disabled")) group.set_disabled(*flag);
    if (const auto names = fields.Texts("members"))
      group.mutable_members()->Assign(names->begin(), names->end());
  }

  void ReadUser(const Node& node) {
    const Fields fields(node, "a user",
                        {"name", "secret", "secret_env", "secret_file", "policies", "groups",
                         "policy", "policy_file", "disabled", "display_name", "email",
                         "create_buckets", "manage_keys", "minio_rules", "limits"},
                        problems_);
    Identities::User& user = *document_.identities.add_users();
    user.set_name(Register("user", fields.RequiredText("name"), node.line));
    if (const auto secret = fields.Secret()) user.set_secret(*secret);
    if (const auto names = fields.Texts("policies")) SetNames(*names, *user.mutable_policies());
    if (const auto names = fields.Texts("groups")) SetNames(*names, *user.mutable_groups());
    if (const auto policy = PolicyOf(fields)) user.set_policy(*policy);
    if (const auto flag = fields.Flag("disabled")) user.set_disabled(*flag);
    if (const auto text = fields.Text("display_name")) user.set_display_name(*text);
    if (const auto text = fields.Text("email")) user.set_email(*text);
    if (const auto flag = fields.Flag("create_buckets")) user.set_create_buckets(*flag);
    if (const auto flag = fields.Flag("manage_keys")) user.set_manage_keys(*flag);
    if (const auto flag = fields.Flag("minio_rules")) user.set_minio_rules(*flag);
    if (const auto limits = ReadLimits(fields)) *user.mutable_limits() = *limits;
  }

  void ReadKey(const Node& node) {
    const Fields fields(node, "a key",
                        {"id", "user", "secret", "secret_env", "secret_file", "name", "description",
                         "policy", "policy_file", "expires", "disabled", "read_only", "buckets"},
                        problems_);
    Identities::Key& key = *document_.identities.add_keys();
    key.set_id(Register("key", fields.RequiredText("id"), node.line));
    key.set_user(fields.RequiredText("user"));
    if (const auto secret = fields.Secret()) key.set_secret(*secret);
    if (const auto text = fields.Text("name")) key.set_name(*text);
    if (const auto text = fields.Text("description")) key.set_description(*text);
    if (const auto policy = PolicyOf(fields)) key.set_policy(*policy);
    if (const auto unix_ms = ReadExpiry(fields)) key.set_expires_unix_ms(*unix_ms);
    if (const auto flag = fields.Flag("disabled")) key.set_disabled(*flag);
    if (const auto flag = fields.Flag("read_only")) key.set_read_only(*flag);
    if (const auto names = fields.Texts("buckets")) {
      // A template's empty list must not open every bucket.
      if (names->empty()) {
        problems_.Add(fields.Find("buckets")->line,
                      "'buckets' is empty; write 'buckets: [\"*\"]' for all buckets");
      }
      SetNames(*names == std::vector<std::string>{"*"} ? std::vector<std::string>() : *names,
               *key.mutable_buckets());
    }
  }

  Document& document_;
  Problems& problems_;
};

}  // namespace

std::optional<v1::admin::RateLimits> ReadLimits(const Fields& fields) {
  const Node* const node = fields.Find("limits");
  if (node == nullptr) return std::nullopt;
  if (absl::EqualsIgnoreCase(node->text, "none")) return admin::LimitsMessage({});
  const Fields limits(*node, "'limits'", {"requests", "bandwidth"}, fields.problems());
  const auto read = [&limits](absl::string_view name, const auto& parse) {
    const absl::StatusOr<uint64_t> value = parse(limits.Text(name).value_or("none"));
    limits.problems().Check(limits.LineOf(name), name, value.status());
    return value.value_or(0);
  };
  return admin::LimitsMessage(
      {read("requests", admin::ParseRequestLimit), read("bandwidth", admin::ParseBandwidthLimit)});
}

absl::StatusOr<std::shared_ptr<const Document>> ReadDocument(const std::string& path) {
  const auto refuse = [&](absl::string_view separator, const absl::Status& status) {
    return absl::InvalidArgumentError(
        absl::StrCat(PrintableText(path), separator, status.message()));
  };
  const absl::StatusOr<std::string> text = cli::ReadTextFile(path);
  if (!text.ok()) return refuse(": ", text.status());
  const auto root = ParseYaml(*text);
  if (!root.ok()) return refuse(":", root.status());
  auto document = std::make_shared<Document>();
  document->path = path;
  Problems problems(path);
  DocumentReader(*document, problems).Read(**root);
  RETURN_IF_ERROR(problems.ToStatus());
  return document;
}

}  // namespace ballast::apply
