// SPDX-License-Identifier: Apache-2.0
#include "common/types/rpc_method.h"

#include "gtest/gtest.h"
#include "protos/master_service.pb.h"
#include "protos/pool_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast {
namespace {

static_assert(AnsweredBy<v1::FsckRequest, v1::FsckResponse>);
static_assert(!AnsweredBy<v1::FsckRequest, v1::ExplainResponse>);
static_assert(!AnsweredBy<v1::FsckResponse, v1::FsckRequest>);
static_assert(!AnsweredBy<v1::FsckRequest, v1::FsckRequest>);

TEST(RpcMethodTest, ARequestsTypeNamesItsMethod) {
  const v1::FsckRequest fsck;  // declared in another file than the service
  v1::FsckResponse found;
  const MethodCall call = MakeCall<v1::BatchRequest>(fsck, &found);
  EXPECT_EQ(call.method.full_name(), "ballast.v1.Master.Fsck");
  EXPECT_EQ(&call.request, &fsck);
  EXPECT_EQ(call.response, &found);
  const v1::RouteRequest route;
  v1::RouteResponse servers;
  EXPECT_EQ(MakeCall<v1::RouteRequest>(route, &servers).method.full_name(),
            "ballast.v1.Pools.Route");
}

// What calls are found by: a method that broke the rule could not be called.
TEST(RpcMethodTest, EveryMethodHasMessagesOfItsName) {
  int methods = 0;
  for (const google::protobuf::Descriptor* of_file :
       {v1::BatchRequest::descriptor(), v1::QueryRequest::descriptor(),
        v1::RouteRequest::descriptor()}) {
    const google::protobuf::ServiceDescriptor& service = *of_file->file()->service(0);
    for (int i = 0; i < service.method_count(); ++i, ++methods) {
      const google::protobuf::MethodDescriptor& method = *service.method(i);
      EXPECT_EQ(method.input_type()->name(), std::string(method.name()) + "Request");
      EXPECT_EQ(method.output_type()->name(), std::string(method.name()) + "Response");
      EXPECT_EQ(&FindMethod(*of_file->file(), *method.input_type()), &method);
    }
  }
  EXPECT_GT(methods, 40);
}

TEST(RpcMethodDeathTest, ARequestToTheWrongServerEndsTheProgram) {
  const v1::JoinRequest join;
  v1::JoinResponse joined;
  EXPECT_DEATH(MakeCall<v1::BatchRequest>(join, &joined), "no method that takes ballast.v1.Join");
}

}  // namespace
}  // namespace ballast
