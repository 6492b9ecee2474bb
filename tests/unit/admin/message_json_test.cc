// SPDX-License-Identifier: Apache-2.0
#include "admin/message_json.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "common/types/error.h"

namespace ballast::admin {
namespace {

using ::testing::HasSubstr;

template <typename Type>
Type RoundTrip(const Type& message) {
  Type read;
  const absl::Status status =
      FromJson(*ParseJson(JsonText(ToJson(message))), UnknownFields::kReject, read);
  EXPECT_TRUE(status.ok()) << status;
  return read;
}

TEST(MessageJsonTest, LargeNumbersHandlesAndBinaryDataSurvive) {
  api::BackupResponse piece;
  piece.set_offset_bytes(UINT64_MAX);
  piece.set_data(std::string("\0\xff", 2));
  piece.set_crc32c(0x10);
  piece.set_size_bytes(0);
  EXPECT_THAT(JsonText(ToJson(piece)),
              HasSubstr(R"(18446744073709551615,"data":"AP8=","crc32c":"00000010")"));
  EXPECT_EQ(RoundTrip(piece).SerializeAsString(), piece.SerializeAsString());

  v1::FsckResponse page;
  page.add_findings()->set_handle(0xfedcba9876543210);
  page.mutable_findings(0)->set_kind(v1::FsckResponse::Finding::KIND_QUARANTINED);
  EXPECT_EQ(RoundTrip(page).SerializeAsString(), page.SerializeAsString());
}

TEST(MessageJsonTest, AnEmptyRequestOfEveryMethodStaysEmpty) {
  for (int i = 0; i < Method::Service().method_count(); ++i) {
    const Method method(*Method::Service().method(i));
    const auto request = method.NewRequest();
    EXPECT_TRUE(
        FromJson(*ParseJson(JsonText(ToJson(*request))), UnknownFields::kReject, *request).ok());
    EXPECT_EQ(request->SerializeAsString(), "") << method.name();
    EXPECT_EQ(Method::Of(*request).name(), method.name());
    EXPECT_NE(method.access().effect(), api::Access::EFFECT_UNSPECIFIED) << method.name();
    EXPECT_FALSE(method.audited() && Authorize(method, {.key = api::Access::KEY_READ_ONLY}).ok())
        << method.name();
  }
}

TEST(MessageJsonTest, AResponseOfANewerServerIsReadWithoutWhatIsUnknown) {
  const auto json = ParseJson(R"({"kind": "KIND_NEW", "colour": {}, "key": "a"})");
  v1::FsckResponse::Finding finding;
  EXPECT_TRUE(FromJson(*json, UnknownFields::kIgnore, finding).ok());
  EXPECT_EQ(finding.key(), "a");
  EXPECT_FALSE(FromJson(*json, UnknownFields::kReject, finding).ok());
}

TEST(MessageJsonTest, NestedSecretsAreNotLogged) {
  api::RotateEncryptionRequest request;
  request.mutable_key_file()->set_name("master.key");
  request.mutable_key_file()->set_content("0123");
  EXPECT_EQ(RedactedText(request), R"({"key_file":{"name":"master.key"}})");
}

TEST(MessageJsonTest, UnknownFieldsAndValuesAreFoundAtAnyDepth) {
  api::JoinGroupRequest join;
  ASSERT_TRUE(join.mutable_group()->add_masters()->ParseFromString("\xf8\x7f\x01"));
  EXPECT_THAT(std::string(CheckKnownFields(join).message()),
              HasSubstr("2047 in ballast.v1.MasterAddress"));
  api::SecureRequest secure;
  ASSERT_TRUE(secure.ParseFromString("\x08\x09"));
  EXPECT_THAT(std::string(CheckKnownFields(secure).message()), HasSubstr("unknown value 9"));
}

TEST(MessageJsonTest, AnErrorKeepsItsCodeAndReason) {
  for (const absl::Status& status :
       {MakeError(v1::REASON_SHARDS_MOVING, "wait"), absl::UnauthenticatedError("who")}) {
    EXPECT_EQ(FromError(ToError(status)), status);
  }
}

}  // namespace
}  // namespace ballast::admin
