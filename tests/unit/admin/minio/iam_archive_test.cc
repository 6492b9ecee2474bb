// SPDX-License-Identifier: Apache-2.0
#include "admin/minio/iam_archive.h"

#include <zip.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "admin/message_json.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast::admin::minio {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::UnorderedElementsAre;

constexpr char kRead[] =
    R"({"Statement":[{"Action":["s3:GetObject"],"Effect":"Allow","Resource":["arn:aws:s3:::b/*"]}],)"
    R"("Version":"2012-10-17"})";
constexpr char kAlice[] = R"({"alice": {"secretKey": "alice-secret", "status": "enabled"}})";
constexpr absl::Time kNow = absl::FromUnixSeconds(1'800'000'000);

api::Identities Parse(absl::string_view json) {
  api::Identities identities;
  EXPECT_EQ(FromJson(*ParseJson(json), UnknownFields::kReject, identities), absl::OkStatus());
  return identities;
}

std::vector<std::string> OmittedNames(const std::vector<Omission>& omissions) {
  std::vector<std::string> names;
  names.reserve(omissions.size());
  for (const Omission& one : omissions) names.push_back(one.name);
  return names;
}

absl::StatusOr<ArchiveIdentities> ReadKeyOfAlice(absl::string_view members) {
  return IdentitiesOfArchive(
      {{"users", kAlice},
       {"svcaccts", absl::StrCat(R"({"key": {"parent": "alice", )", members, "}}")}},
      "root");
}

TEST(IamArchiveTest, ReadsUsersWithTheirGroupsAndPolicies) {
  const auto read = IdentitiesOfArchive(
      {{"policies", absl::StrCat(R"({"read": )", kRead, R"(, "empty": {"Statement": null}})")},
       {"users",
        R"({"alice": {"secretKey": "a"}, "bob": {"secretKey": "b", "status": "disabled"}})"},
       {"groups", R"({"team": {"status": "disabled", "members": ["alice", "gone"]}})"},
       {"user_mappings",
        R"({"alice": {"policy": "read, readonly,lost"}, "uid=x": {"policy": "read"}})"},
       {"group_mappings", R"({"team": {"policy": "read"}})"}},
      "root");
  ASSERT_TRUE(read.ok()) << read.status();
  api::Identities expected = Parse(R"({
      "policies": [{"name": "read"}],
      "groups": [{"name": "team", "disabled": true, "policies": {"names": ["read"]}}],
      "users": [{"name": "alice", "secret": "a", "disabled": false, "minio_rules": true,
                 "policies": {"names": ["read", "readonly"]}, "groups": {"names": ["team"]}},
                {"name": "bob", "secret": "b", "disabled": true, "minio_rules": true,
                 "policies": {}, "groups": {}}]})");
  expected.mutable_policies(0)->set_policy(kRead);
  EXPECT_EQ(ToJson(read->identities), ToJson(expected));
  EXPECT_THAT(OmittedNames(read->omissions),
              UnorderedElementsAre("empty", "gone", "lost", "uid=x"));
}

TEST(IamArchiveTest, OnlyTheRootUsersServiceAccountsBelongToTheStore) {
  const ArchiveFiles files = {
      {"users", R"({"ballast": {"secretKey": "a"}})"},
      {"svcaccts",
       R"({"a": {"parent": "root"}, "b": {"parent": "ballast"}, "c": {"parent": "x"}, "d": {}})"}};
  const ArchiveIdentities read = *IdentitiesOfArchive(files, "root");
  ASSERT_EQ(read.identities.keys_size(), 1);
  EXPECT_EQ(read.identities.keys(0).user(), "ballast");
  EXPECT_THAT(OmittedNames(read.omissions), ElementsAre("ballast", "b", "c", "d"));
  EXPECT_THAT(IdentitiesOfArchive(files, "")->identities.keys(), IsEmpty());
}

TEST(IamArchiveTest, AZeroOrBlankExpirationIsNever) {
  for (const auto& [text, expected] :
       std::vector<std::pair<std::string, uint64_t>>{{"null", 0},
                                                     {R"("")", 0},
                                                     {R"("0001-01-01T00:00:00Z")", 0},
                                                     {R"("1970-01-01T01:00:00+01:00")", 0},
                                                     {R"("1960-01-01T00:00:00Z")", 1},
                                                     {R"("1970-01-01T00:00:01.5Z")", 1500}}) {
    EXPECT_EQ(ReadKeyOfAlice("\"expiration\": " + text)->identities.keys(0).expires_unix_ms(),
              expected)
        << text;
  }
}

TEST(IamArchiveTest, AKeyKeepsItsLimitsInEveryForm) {
  const auto policy_of = [](const std::string& members) {
    return ReadKeyOfAlice(members)->identities.keys(0).policy();
  };
  EXPECT_EQ(policy_of(absl::StrCat("\"sessionPolicy\": ", kRead)), kRead);
  EXPECT_EQ(policy_of(R"("claims": {"sessionPolicy": ")" + absl::Base64Escape(kRead) + "\"}"),
            kRead);
  EXPECT_THAT(policy_of(R"("sessionPolicy": {"Version": "2012-10-17", "Statement": []})"),
              HasSubstr("Deny"));
  EXPECT_EQ(policy_of(R"("sessionPolicy": {"Version": "", "Statement": null})"), "");
}

TEST(IamArchiveTest, AMalformedEntryIsNamedWithoutItsValue) {
  for (const char* members :
       {R"("secretKey": ["hidden"])", R"("status": "hidden")", R"("expiration": "hidden")",
        R"("sessionPolicy": "hidden")", R"("sessionPolicy": {"statement": ["hidden"]})",
        R"("claims": {"sessionPolicy": "hidden"})"}) {
    const absl::Status status = ReadKeyOfAlice(members).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << members;
    EXPECT_THAT(std::string(status.message()), HasSubstr("svcaccts.json: 'key'"));
    EXPECT_THAT(std::string(status.message()), Not(HasSubstr("hidden")));
  }
  for (const char* text : {"", "[]", "{", R"({"alice": 1})"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(IdentitiesOfArchive({{"users", text}}, "").status()))
        << text;
  }
}

TEST(IamArchiveTest, AnExportOmitsWhatMinioWouldWidenAndWhatDependsOnIt) {
  api::Identities all = Parse(R"({
      "policies": [
        {"name": "star", "policy": "{\"Statement\": {\"Effect\": \"Allow\", \"Action\": \"*\"}}"},
        {"name": "not", "policy": "{\"Statement\": {\"Effect\": \"Allow\", \"NotAction\": \"s3:Put*\"}}"},
        {"name": "suffix", "policy": "{\"Statement\": {\"Effect\": \"Allow\", \"Action\": \"*:Get*\"}}"},
        {"name": "literal", "policy": "{\"Statement\": {\"Effect\": \"Deny\", \"Resource\": \"${x}\"}}"}],
      "groups": [{"name": "off", "disabled": true, "members": ["member"]}, {"name": "on", "members": ["alice"]},
                 {"name": "holds", "policies": {"names": ["literal"]}, "members": ["member"]}],
      "users": [{"name": "alice"}, {"name": "member"}, {"name": "holder", "policies": {"names": ["not"]}},
                {"name": "own", "policy": "{}"}, {"name": "keyless", "manage_keys": false},
                {"name": "limited"}, {"name": "native", "minio_rules": false}],
      "keys": [{"id": "root", "user": "ballast"}, {"id": "plain", "user": "ballast"},
               {"id": "limited", "user": "limited", "read_only": true}, {"id": "orphan", "user": "own"},
               {"id": "disabled", "user": "alice", "disabled": true},
               {"id": "reader", "user": "alice", "read_only": true},
               {"id": "bucket", "user": "alice", "buckets": {"names": ["b"]}},
               {"id": "expired", "user": "alice", "expires_unix_ms": 5},
               {"id": "tomorrow", "user": "alice", "expires_unix_ms": 1800086400000}]})");
  for (api::Identities::User& user : *all.mutable_users()) {
    user.set_secret("user-secret");
    if (!user.has_minio_rules()) user.set_minio_rules(true);
  }
  for (api::Identities::Key& key : *all.mutable_keys()) key.set_secret(key.id() + "-secret");
  ExportedArchive exported = ArchiveOfIdentities(all, "root", kNow);
  EXPECT_THAT(OmittedNames(exported.omissions),
              ElementsAre("not", "suffix", "literal", "off", "holds", "member", "holder", "own",
                          "keyless", "limited", "native", "limited", "orphan", "disabled", "reader",
                          "bucket", "expired"));
  EXPECT_THAT(exported.files["policies"], HasSubstr(R"([{"Action":["s3:*"])"));

  const api::Identities restored = IdentitiesOfArchive(exported.files, "root")->identities;
  EXPECT_EQ(restored.policies_size(), all.policies_size());
  EXPECT_EQ(restored.users_size(), all.users_size());
  EXPECT_EQ(restored.keys_size(), all.keys_size() - 1);
  EXPECT_THAT(restored.users(0).groups().names(), ElementsAre("on"));
  EXPECT_THAT(restored.users(1).groups().names(), ElementsAre("holds", "off"));

  exported.files.erase("ballast");
  const api::Identities of_minio = IdentitiesOfArchive(exported.files, "root")->identities;
  EXPECT_EQ(of_minio.users_size(), 1);
  ASSERT_EQ(of_minio.keys_size(), 2);
  EXPECT_EQ(of_minio.keys(0).user(), "ballast");
  EXPECT_EQ(of_minio.keys(1).expires_unix_ms(), 1'800'086'400'000);
}

TEST(IamArchiveTest, ADamagedZipFileNeverYieldsOtherContent) {
  const ArchiveFiles files = {{"users", kAlice}};
  const std::string zip = *ZipArchive({files, {}}, absl::UnixEpoch());
  EXPECT_EQ(*UnzipArchive(zip), files);
  for (size_t at = 0; at < zip.size(); ++at) {
    EXPECT_TRUE(absl::IsInvalidArgument(UnzipArchive(zip.substr(0, at)).status())) << at;
    std::string changed = zip;
    changed[at] ^= 1;
    EXPECT_EQ(UnzipArchive(changed).value_or(files), files) << at;
  }
}

// MinIO compresses the files of its archives, and ZipArchive does not.
std::string Compressed(const std::string& stored) {
  zip_source_t* const source = zip_source_buffer_create(stored.data(), stored.size(), 0, nullptr);
  zip_t* const zip = zip_open_from_source(source, 0, nullptr);
  zip_source_keep(source);
  for (zip_int64_t index = 0; index < zip_get_num_entries(zip, 0); ++index) {
    EXPECT_EQ(zip_set_file_compression(zip, index, ZIP_CM_DEFLATE, 0), 0);
  }
  EXPECT_EQ(zip_close(zip), 0);
  std::string bytes(stored.size(), '\0');
  EXPECT_EQ(zip_source_open(source), 0);
  bytes.resize(zip_source_read(source, bytes.data(), bytes.size()));
  zip_source_close(source);
  zip_source_free(source);
  return bytes;
}

TEST(IamArchiveTest, ASmallZipFileWithTooMuchContentIsRefused) {
  const std::string half(kArchiveBytesMax / 2 + 1, ' ');
  const std::string zip =
      Compressed(*ZipArchive({{{"users", half}, {"groups", half}}, {}}, absl::UnixEpoch()));
  EXPECT_LT(zip.size(), MiB(1));
  EXPECT_THAT(std::string(UnzipArchive(zip).status().message()), HasSubstr("more than 32 MiB"));
}

}  // namespace
}  // namespace ballast::admin::minio
