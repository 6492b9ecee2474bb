// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/server/direct_call.h"

#include <optional>
#include <thread>
#include <utility>

#include "common/types/error.h"
#include "gtest/gtest.h"
#include "protos/master_service.pb.h"

namespace ballast {
namespace {

using Call = DirectCallOf<v1::StatObjectRequest, v1::StatObjectResponse>;

// A method that is answered when the test wants.
class DirectCallTest : public testing::Test {
 protected:
  std::shared_ptr<DirectCall> Start() {
    v1::StatObjectRequest request;
    request.set_key("k");
    return Call::Start(
        request, [this](grpc::CallbackServerContext* context, const v1::StatObjectRequest* asked,
                        v1::StatObjectResponse* response) {
          answer_.emplace(context, absl::UnavailableError("dropped"));
          EXPECT_EQ(answer_->reactor(), nullptr);
          response->mutable_object()->set_key(asked->key() + "!");
        });
  }

  std::optional<UnaryAnswer> answer_;
  v1::StatObjectResponse response_;
};

TEST_F(DirectCallTest, TheAnswerComesFromAnyThread) {
  const auto call = Start();
  std::thread other([&] { answer_->Finish(absl::OkStatus()); });
  EXPECT_TRUE(call->Wait(absl::Minutes(5), &response_).ok());
  other.join();
  EXPECT_EQ(response_.object().key(), "k!");
}

TEST_F(DirectCallTest, AnErrorIsWhatGrpcWouldMakeOfIt) {
  const auto call = Start();
  answer_->Finish(MakeError(v1::REASON_OBJECT_NOT_FOUND, "no such object"));
  const absl::Status status = call->Wait(absl::Minutes(5), &response_);
  EXPECT_TRUE(absl::IsNotFound(status)) << status;
  EXPECT_EQ(ReasonOf(status), v1::REASON_OBJECT_NOT_FOUND);
  EXPECT_FALSE(response_.has_object());
}

TEST_F(DirectCallTest, WhoHasNoMoreTimeLeavesAndTheCallEndsBehindIt) {
  for (const bool cancelled : {false, true}) {
    auto call = Start();
    if (cancelled) call->Cancel();
    const absl::Status status =
        call->Wait(cancelled ? absl::Minutes(5) : absl::Milliseconds(1), &response_);
    EXPECT_EQ(status.code(),
              cancelled ? absl::StatusCode::kCancelled : absl::StatusCode::kDeadlineExceeded);
    const std::weak_ptr<DirectCall> left = call;
    call.reset();
    EXPECT_FALSE(left.expired());  // the method still writes into its messages
    answer_->Finish(absl::OkStatus());
    EXPECT_TRUE(left.expired());
    EXPECT_FALSE(response_.has_object());
  }
}

TEST_F(DirectCallTest, ACallThatIsDroppedIsAnswered) {
  const auto call = Start();
  answer_.reset();
  EXPECT_TRUE(absl::IsUnavailable(call->Wait(absl::Minutes(5), &response_)));
}

}  // namespace
}  // namespace ballast
