// SPDX-License-Identifier: Apache-2.0
#include "importer/apply/document.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "catalog/documents/lifecycle_rules.h"

namespace ballast::apply {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class DocumentTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(::mkdtemp(directory_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(directory_); }

  std::string Write(const std::string& name, const std::string& text) {
    std::string path = absl::StrCat(directory_, "/", name);
    std::ofstream(path, std::ios::binary) << text;
    return path;
  }

  Document Read(const std::string& text) {
    const auto document = ReadDocument(Write("f", text));
    EXPECT_TRUE(document.ok()) << document.status();
    return document.ok() ? **document : Document();
  }

  std::string ErrorOf(const std::string& text) {
    const absl::Status status = ReadDocument(Write("f", text)).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << text;
    return absl::StrReplaceAll(status.message(), {{directory_ + "/", ""}});
  }

  std::string SecretOf(const std::string& field) {
    const Document document = Read("users:\n- name: app\n  " + field + "\n");
    return document.identities.users().empty() ? "" : document.identities.users(0).secret();
  }

  std::string directory_ = ::testing::TempDir() + "apply-XXXXXX";
};

TEST_F(DocumentTest, OrdinaryVariantsMeanTheSame) {
  const std::string plain =
      "buckets:\n- name: logs\n  object_lock: true\n  quota: 2GiB\n"
      "  retention:\n    mode: compliance\n    days: 3\n";
  const std::string variants[] = {plain,
                                  "\xef\xbb\xbf" + absl::StrReplaceAll(plain, {{"\n", "\r\n"}}),
                                  absl::StrReplaceAll(plain, {{"\n", "  \r"}}),
                                  "---\n" + plain + "...\n---\n",
                                  R"(Buckets: [{NAME: logs, objectLock: Yes, Quota: 2 gib,
                    retention: {Mode: COMPLIANCE, days: '3'}}])",
                                  absl::StrReplaceAll(R"({
  "buckets": [{"name": "logs", "object-lock": true, "quota": 2147483648,
    "retention": {"mode": "Compliance", "days": 3}}]
})",
                                                      {{"  ", "\t"}}),
                                  R"(users:
buckets:
- <<: {name: other, object_lock: on, quota: 2Gi}
  name: logs
  retention: {mode: compliance, days: 3})"};
  for (const std::string& text : variants) {
    SCOPED_TRACE(text);
    const Document document = Read(text);
    ASSERT_EQ(document.buckets.size(), 1u);
    const WantedBucket& bucket = document.buckets[0];
    EXPECT_EQ(bucket.name, "logs");
    EXPECT_EQ(bucket.versioning.value_or(AtLine<std::string>()).value, "Enabled");
    EXPECT_EQ(bucket.quota_bytes.value_or(AtLine<uint64_t>()).value, uint64_t{2} << 30);
    EXPECT_THAT(bucket.retention.value_or(AtLine<std::string>()).value,
                HasSubstr("<Mode>COMPLIANCE</Mode><Days>3</Days>"));
    EXPECT_FALSE(bucket.lifecycle.has_value());
  }
}

TEST_F(DocumentTest, SecretsStayAsTheyAreWritten) {
  for (const std::string secret :
       {"00012345678", "1e100000", "0x1234567F", "1.50000000", "2030-01-01", "a#b:c,d'e"})
    EXPECT_EQ(SecretOf("secret: " + secret), secret);
  Write("secret", "\xef\xbb\xbf from a file \r\n");
  EXPECT_EQ(SecretOf("secret_file: secret"), " from a file ");
  ::setenv("APPLY_TEST_SECRET", "from-a-variable", 1);
  EXPECT_EQ(SecretOf("secretEnv: APPLY_TEST_SECRET"), "from-a-variable");
}

TEST_F(DocumentTest, TheEscapesOfJsonAreRead) {
  const Document document =
      Read(R"({"users": [{"name": "u", "display_name": "\u00e9\/\ud83d\ude00\\ud83d"}]})");
  ASSERT_EQ(document.identities.users_size(), 1);
  EXPECT_EQ(document.identities.users(0).display_name(), "\u00e9/\U0001f600\\ud83d");
}

TEST_F(DocumentTest, ASecretThatYamlWouldAlterIsRefusedAndNotQuoted) {
  for (const std::string field :
       {"secret: !hunter", "secret: *hunter", "secret: &hunter", "secret: #hunter",
        "secret: [hunter]", "secret: {hunter}", "secret: \"\\qhunter\"", "secret: 'hunter",
        "secret: hunter: hunter", "secret: ${hunter}", "secret_env: hunter", "secret_file: hunter",
        "secret:hunter", "secret: null", "secret: \"hunter\\0\""}) {
    const std::string error = ErrorOf("users:\n- name: app\n  " + field + "\n  disabled: true\n");
    EXPECT_THAT(error, ::testing::ContainsRegex("^f:[34]: ")) << field;
    EXPECT_THAT(error, Not(HasSubstr("hunter")));
  }
  EXPECT_THAT(ErrorOf("users: [{name: app, secret: abcdefgh,hunter}]"), Not(HasSubstr("hunter")));
  EXPECT_THAT(ErrorOf("users:\n- name: app\n  secret: 'hunter\n  disabled: true\n"),
              HasSubstr("not closed"));
}

TEST_F(DocumentTest, EveryProblemHasItsLine) {
  EXPECT_EQ(ErrorOf("buckets:\n"
                    "- name: logs\n"
                    "  versionning: true\n"
                    "  quota: 1GiB\n"
                    "  Quota: 2GiB\n"
                    "  lifecycle:\n"
                    "  - expire_days: 1\n"
                    "  - expire_days: 0\n"
                    "  cors: [{origins: '*', methods: patch}]\n"
                    "- logs\n"
                    "user: []\n"),
            "f:3: unknown field 'versionning' in a bucket; did you mean 'versioning'?\n"
            "f:5: 'quota' is already given in line 4; remove one, or start a new entry with '- '\n"
            "f:8: lifecycle: Days must be a positive integer\n"
            "f:9: cors: unsupported AllowedMethod 'PATCH'\n"
            "f:10: the bucket 'logs' is already in line 2\n"
            "f:11: unknown field 'user' in the file; did you mean 'users'?");
}

TEST_F(DocumentTest, BadSettingsAreRefused) {
  const std::pair<std::string, std::string> cases[] = {
      {"name: a/b", "a bucket name has"},
      {"quota: 1GiB", "'name' is required"},
      {"name: b, quota: 0", "above zero"},
      {"name: b, quota: 5G", "must be a size"},
      {"name: b, limits: {requests: 0}", "above zero"},
      {"name: b, limits: {bandwidth: 50}", "1 KiB to 1 TiB"},
      {"name: b, limits: {bandwith: 50MiB}", "did you mean 'bandwidth'"},
      {"name: b, limits: 100", "'limits'"},
      {"name: b, versioning: maybe", "must be one of"},
      {"name: b, versioning: ~", "lacks a value"},
      {"name: b, object_lock: true, versioning: suspended", "must be true"},
      {"name: b, retention: {mode: governance, days: 1}", "needs 'object_lock: true'"},
      {"name: b, object_lock: true, retention: {mode: governance, years: 101}", "100 years"},
      {"name: b, anonymous: read, policy: none", "cannot be combined"},
      {"name: b, policy: readonly", "use 'policies' for names"},
      {"name: b, policy: {Statement: [], Statement: []}", "given twice"},
      {"name: b, policy: {Statement: {Effect: Allow, Principal: '*', Action: 's3:Fly', Resource: "
       "'*'}}",
       "s3:Fly"},
      {"name: b, tags: {'aws:x': y}", "reserved"},
      {"name: b, lifecycle: [{prefix: a}]", "at least one action"},
      {"name: b, lifecycle: [{prefix: ~, expire_days: 1}]", "lacks a value"},
      {"name: b, lifecycle: [{id: a, expire_days: 1}, {id: a, expire_days: 2}]", "unique"},
      {"name: b, colour: red", "the fields are name, protection, fork_of, "}};
  for (const auto& [fields, problem] : cases) {
    EXPECT_THAT(ErrorOf("buckets:\n- {" + fields + "}"),
                ::testing::AllOf(StartsWith("f:2: "), HasSubstr(problem)));
  }
  EXPECT_THAT(ErrorOf("keys:\n- {id: key, user: u, expires: 90d}"),
              StartsWith("f:2: 'expires' must"));
  EXPECT_THAT(ErrorOf("keys:\n- {id: key, user: u, buckets: []}"),
              StartsWith("f:2: 'buckets' is empty"));
}

TEST_F(DocumentTest, FilesThatAreNotOneYamlDocumentGetAClearError) {
  EXPECT_EQ(ErrorOf(std::string("\xff\xfe"
                                "a\0:\0",
                                6)),
            "f: the file is UTF-16 or binary; save it as UTF-8");
  EXPECT_THAT(ErrorOf("buckets: []\n# caf\xe9\n"), StartsWith("f:2: this is not UTF-8"));
  EXPECT_THAT(ErrorOf("buckets: []\n---\nusers: []\n"),
              StartsWith("f:3: invalid YAML: a second document"));
  EXPECT_THAT(ErrorOf("buckets:\n\t- name: a\n"), HasSubstr("not tabs"));
  EXPECT_THAT(ErrorOf(","), StartsWith("f:1: "));
  EXPECT_THAT(ErrorOf("buckets: &a [*a]"), HasSubstr("contains it"));
  EXPECT_THAT(ErrorOf(std::string(100'000, '[')), StartsWith("f:1: "));
  std::string aliases = "a0: &a0 [x, x]\n";
  for (int i = 1; i < 30; ++i)
    absl::StrAppend(&aliases, "a", i, ": &a", i, " [*a", i - 1, ", *a", i - 1, "]\n");
  EXPECT_THAT(ErrorOf(aliases), HasSubstr("too much text"));
  EXPECT_THAT(Read("# nothing yet\n").warnings, ElementsAre(HasSubstr("empty")));
}

TEST_F(DocumentTest, ReadingEndsAtTooManyValuesOrProblems) {
  EXPECT_THAT(ErrorOf("buckets: [" + std::string(1'000'000, ',') + "]"),
              HasSubstr("more than 250000 values"));
  const std::string problems = ErrorOf("buckets: [" + std::string(5000, ',') + "]");
  EXPECT_THAT(problems, HasSubstr("\nand at least 95"));
  EXPECT_EQ(std::count(problems.begin(), problems.end(), '\n'), 50);
}

TEST_F(DocumentTest, APolicyIsYamlOrJsonOrAFile) {
  const std::string json = R"({"Version":"2012-10-17","Statement":[{"Effect":"Allow"}]})";
  Write("policy.json", json + "\r\n");
  for (const std::string& field :
       {std::string("policy: {Version: 2012-10-17, Statement: [{Effect: Allow}]}"),
        "policy: |\n    " + json, std::string("policy_file: policy.json")}) {
    const Document document = Read("policies:\n- name: p\n  " + field);
    ASSERT_EQ(document.identities.policies_size(), 1);
    EXPECT_EQ(document.identities.policies(0).policy(), json);
  }
  Write("broken.json", "{\n\"Version\": \"1\",\n\"Version\": \"2\"\n}");
  EXPECT_EQ(ErrorOf("policies:\n- name: p\n  policy_file: broken.json"),
            "f:3: 'policy_file' is invalid at broken.json:3: 'Version' is given twice");
}

TEST_F(DocumentTest, ALifecycleRuleKeepsAllItsConditions) {
  const Document document = Read(
      "buckets:\n- name: b\n  lifecycle:\n  - {prefix: 'a <b> ', tags: {k: 01}, size_above: 1KiB, "
      "expire_days: 2, noncurrent_days: 3, noncurrent_versions: 4}\n  - {disabled: yes, "
      "expire_days: 1}");
  ASSERT_EQ(document.buckets.size(), 1u);
  const auto rules =
      s3::ParseLifecycle(document.buckets[0].lifecycle.value_or(AtLine<std::string>()).value);
  ASSERT_EQ(rules.size(), 1u);
  EXPECT_EQ(rules[0].prefix, "a <b> ");
  EXPECT_EQ(rules[0].tags, (s3::Tags{{"k", "01"}}));
  EXPECT_EQ(rules[0].size_above, 1024u);
  EXPECT_EQ(rules[0].object_age, absl::Hours(48));
  EXPECT_EQ(rules[0].noncurrent_age, absl::Hours(72));
  EXPECT_EQ(rules[0].noncurrent_kept, 4u);
}

TEST_F(DocumentTest, AnEntryOfASectionHasOnlyItsOwnFields) {
  const Document document = Read("pools: [{name: caches, servers: [{draining: yes, id: a}]}]");
  ASSERT_EQ(document.entries.size(), 1u);
  EXPECT_EQ(document.entries[0].value.fields.dump(),
            R"({"name":"caches","servers":[{"id":"a","weight":1.0,"draining":true}]})");
  EXPECT_THAT(ErrorOf("pools: [{name: a, points_per_weight: 0.5}]"),
              HasSubstr("must be a whole number"));
  EXPECT_THAT(ErrorOf("webhooks: [{name: a, tokn: b}]"), HasSubstr("did you mean 'token'"));
  EXPECT_THAT(ErrorOf("webhooks: [{name: a}, {name: a}]"), HasSubstr("is already in line 1"));
  EXPECT_THAT(ErrorOf("replication: [{bucket: a}]"), HasSubstr("'destination' is required"));
}

TEST_F(DocumentTest, NamesAreAListOrOneTextWithCommas) {
  const Document document = Read("users: [{name: u, groups: 'a, b', policies: []}]");
  ASSERT_EQ(document.identities.users_size(), 1);
  EXPECT_THAT(document.identities.users(0).groups().names(), ElementsAre("a", "b"));
  EXPECT_TRUE(document.identities.users(0).has_policies());
}

}  // namespace
}  // namespace ballast::apply
