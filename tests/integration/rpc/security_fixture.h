// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/rpc_service_method.h>
#include <grpcpp/impl/service_type.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/sync_stream.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/clock.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/status_bridge.h"
#include "common/rpc/trust/process_security.h"
#include "common/security/certificates.h"
#include "gtest/gtest.h"

#if __has_include(<grpcpp/impl/server_callback_handlers.h>)
#include <grpcpp/impl/server_callback_handlers.h>
#else
#include <grpcpp/impl/codegen/server_callback_handlers.h>
#endif

namespace ballast {

inline constexpr absl::Duration kPatience = absl::Seconds(60);
inline constexpr char kHealthCheck[] = "/grpc.health.v1.Health/Check";

class TestAuthority {
 public:
  security::Credentials Issue(Role role, const std::string& id,
                              absl::Duration valid = absl::Hours(1)) const {
    const std::string key = security::GenerateKey();
    const security::CertificateInfo info = {
        .holder = {role, id}, .issued = absl::Now(), .expires = absl::Now() + valid};
    return {certificate_,
            *security::IssueCertificate(certificate_, key_, *security::PublicKeyOf(key), info),
            key};
  }
  const std::string& certificate() const { return certificate_; }

 private:
  const std::string key_ = security::GenerateKey();
  const std::string certificate_ = *security::MakeAuthority(key_, "test", absl::Now());
};

// Serves the given methods as streams that echo each message, and remembers who called.
class EchoService final : public grpc::Service {
 public:
  explicit EchoService(std::vector<std::string> paths) : paths_(std::move(paths)) {
    using Method = grpc::internal::RpcServiceMethod;
    for (const std::string& path : paths_) {
      AddMethod(new Method(path.c_str(), Method::BIDI_STREAMING, nullptr));
      MarkMethodCallback(
          static_cast<int>(&path - paths_.data()),
          new grpc::internal::CallbackBidiHandler<grpc::ByteBuffer, grpc::ByteBuffer>(
              [this](grpc::CallbackServerContext* context) {
                absl::MutexLock lock(&mu_);
                ++calls_;
                last_caller_ = CallerOf(*context);
                const auto agent = context->client_metadata().find("user-agent");
                if (agent != context->client_metadata().end())
                  last_agent_.assign(agent->second.data(), agent->second.size());
                return new Echo;
              }));
    }
  }

  int calls() const {
    absl::MutexLock lock(&mu_);
    return calls_;
  }
  Caller last_caller() const {
    absl::MutexLock lock(&mu_);
    return last_caller_;
  }
  std::string last_agent() const {
    absl::MutexLock lock(&mu_);
    return last_agent_;
  }

 private:
  class Echo final : public grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
   public:
    Echo() { StartRead(&message_); }
    void OnReadDone(bool ok) override { ok ? StartWrite(&message_) : Finish(grpc::Status::OK); }
    void OnWriteDone(bool ok) override {
      message_.Clear();
      ok ? StartRead(&message_) : Finish(grpc::Status::OK);
    }
    void OnDone() override { delete this; }

   private:
    grpc::ByteBuffer message_;
  };

  const std::vector<std::string> paths_;
  mutable absl::Mutex mu_;
  int calls_ = 0;
  Caller last_caller_;
  std::string last_agent_;
};

// A stream whose operations block.
class TestStream {
 public:
  TestStream(std::shared_ptr<grpc::Channel> channel, const std::string& path,
             const std::string& cluster_id = "")
      : channel_(std::move(channel)) {
    using Method = grpc::internal::RpcMethod;
    PrepareContext(context_, cluster_id, kPatience);
    stream_.reset(
        grpc::internal::ClientReaderWriterFactory<grpc::ByteBuffer, grpc::ByteBuffer>::Create(
            channel_.get(), Method(path.c_str(), Method::BIDI_STREAMING), &context_));
  }

  grpc::ClientContext& context() { return context_; }
  bool Send(const std::string& bytes = "") {
    const grpc::Slice slice(bytes);
    return stream_->Write(grpc::ByteBuffer(&slice, 1));
  }
  bool Receive() {
    grpc::ByteBuffer message;
    return stream_->Read(&message);
  }
  bool Echoes() { return Send() && Receive(); }
  absl::Status Finish() {
    stream_->WritesDone();
    return AwaitEnd();
  }
  absl::Status AwaitEnd() {
    while (Receive()) {
    }
    return FromGrpc(stream_->Finish());
  }

 private:
  const std::shared_ptr<grpc::Channel> channel_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::ClientReaderWriter<grpc::ByteBuffer, grpc::ByteBuffer>> stream_;
};

// Sends one empty message.
inline absl::Status CallOnce(std::shared_ptr<grpc::Channel> channel, const std::string& path) {
  TestStream stream(std::move(channel), path);
  stream.Send();
  return stream.Finish();
}

// Channels as a program in another language makes them, whatever the process's setting.
inline std::shared_ptr<grpc::Channel> PlainChannel(const std::string& address) {
  return grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(),
                                   ControlChannelArguments(10 * kPatience));
}
inline std::shared_ptr<grpc::Channel> TlsChannel(const std::string& address,
                                                 const security::Credentials& credentials) {
  grpc::ChannelArguments arguments = ControlChannelArguments(10 * kPatience);
  arguments.SetSslTargetNameOverride("ballast-node");
  return grpc::CreateCustomChannel(
      address,
      grpc::SslCredentials({credentials.authority, credentials.key, credentials.certificate}),
      arguments);
}

// A server with an EchoService, in a process whose setting is reset afterwards.
class SecurityFixture : public ::testing::Test {
 protected:
  ~SecurityFixture() override { SetProcessSecurity({}); }

  void Serve(std::vector<std::string> paths, const std::string& listen = "127.0.0.1:0") {
    service_ = std::make_unique<EchoService>(std::move(paths));
    server_ = GrpcServer::Start(listen, {service_.get()}).value();
  }
  const std::string& address() const { return server_->address(); }

  ProcessSecurity Enforced() const {
    return {.credentials = node_, .dials_tls = true, .accepts_anyone = false, .revoked = {}};
  }

  const TestAuthority authority_{};
  const security::Credentials node_ = authority_.Issue(Role::kNode, "server");
  std::unique_ptr<EchoService> service_;
  std::unique_ptr<GrpcServer> server_;
};

}  // namespace ballast
