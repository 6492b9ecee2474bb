// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/brokers/amqp_session.h"

#include <gtest/gtest.h>

#include "absl/strings/escaping.h"

namespace ballast::s3::brokers {
namespace {

// Frames are written in hexadecimal, and arrive one byte at a time.
class AmqpSessionTest : public testing::Test {
 protected:
  AmqpSessionTest() {
    Receive(1, "0055000b");  // confirm.select-ok
    session_.Publish(messages_);
  }

  void Receive(char type, const std::string& hex) {
    const std::string head = {type, 0, 1, 0, 0, 0, static_cast<char>(hex.size() / 2)};
    for (const char byte : head + absl::HexStringToBytes(hex + "ce")) {
      ASSERT_TRUE(session_.OnInput({&byte, 1}).ok());
    }
  }
  void Ack(const std::string& tag, bool multiple) {
    Receive(1, "003c005000000000000000" + tag + (multiple ? "01" : "00"));
  }
  void Return(const std::string& body) {
    Receive(1, "003c00320138000000");
    Receive(2, "003c000000000000000000010000");
    Receive(3, absl::BytesToHexString(body));
  }
  // For each message: confirmed (+), failed (-) or without a response (?).
  std::string Outcomes() {
    std::string text;
    for (const absl::Status& status : session_.Finish(absl::UnknownError(""))) {
      text += status.ok() ? '+' : absl::IsUnknown(status) ? '?' : '-';
    }
    return text;
  }

  const std::vector<BrokerMessage> messages_ = {
      {"x/a", "", "a"}, {"x/b", "", "b"}, {"x/c", "", "c"}};
  AmqpSession session_{Amqp{.routing_key = "queue"}};
};

TEST_F(AmqpSessionTest, AnAckDoesNotUndoAReturnOrANack) {
  Return("b");
  Receive(1, "003c0078000000000000000100");  // basic.nack
  Ack("03", /*multiple=*/true);
  EXPECT_TRUE(session_.ready());
  EXPECT_EQ(Outcomes(), "--+");
}

TEST_F(AmqpSessionTest, AnUnknownReturnFailsAllThatAreUnconfirmed) {
  Ack("02", /*multiple=*/false);
  Return("z");
  Ack("03", /*multiple=*/true);
  EXPECT_EQ(Outcomes(), "-+-");
}

TEST_F(AmqpSessionTest, TagsOfOtherBatchesConfirmNothing) {
  Ack("03", /*multiple=*/true);
  EXPECT_EQ(Outcomes(), "+++");
  session_.Publish(messages_);
  Ack("03", /*multiple=*/true);
  Ack("05", /*multiple=*/false);
  Ack("09", /*multiple=*/false);
  EXPECT_FALSE(session_.ready());
  EXPECT_EQ(Outcomes(), "?+?");
}

TEST_F(AmqpSessionTest, RefusesOtherProtocols) {
  EXPECT_FALSE(AmqpSession(Amqp{}).OnInput("HTTP/1.1 400 Bad Request\r\n\r\n").ok());
  EXPECT_FALSE(AmqpSession(Amqp{}).OnInput(std::string{'A', 'M', 'Q', 'P', 0, 1, 0, 0}).ok());
}

TEST_F(AmqpSessionTest, AnExternalLoginSendsNoPassword) {
  AmqpSession session(Amqp{.password = "secret", .external_login = true});
  // connection.start
  ASSERT_TRUE(
      session
          .OnInput(absl::HexStringToBytes("01000000000012000a000a0009000000000000000000000000ce"))
          .ok());
  const std::string output = session.TakeOutput();
  EXPECT_NE(output.find("EXTERNAL"), output.npos);
  EXPECT_EQ(output.find("secret"), output.npos);
}

}  // namespace
}  // namespace ballast::s3::brokers
