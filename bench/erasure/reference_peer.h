// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <openssl/ssl.h>

#include <cstdint>
#include <memory>
#include <vector>

#include "bench/erasure/reference_disk.h"
#include "common/base/check.h"

namespace ballast::bench {

// One end of a TLS connection between the front and a peer, which has some of the disks. The front
// sends commands, and the peer runs Serve. For one thread. Any failure ends the program.
class PeerConnection {
 public:
  enum Operation : uint64_t {
    kAppend,  // the cell's bytes follow
    kSync,    // the response has the offsets of the cells that were appended since the last one
    kRead,    // the response has the cell's bytes, which the front verifies
    kFlush,   // ends a series of kRead
  };

  // With a key for a peer; without one for the front, which trusts only the certificate.
  static SSL_CTX* NewContext(const char* certificate, const char* key = nullptr) {
    SSL_CTX* const context = SSL_CTX_new(TLS_method());
    CHECK(SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1 &&
          SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") == 1);
    if (key == nullptr) {
      CHECK_EQ(SSL_CTX_load_verify_locations(context, certificate, nullptr), 1) << certificate;
      SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
    } else {
      CHECK_EQ(SSL_CTX_use_certificate_chain_file(context, certificate), 1) << certificate;
      CHECK_EQ(SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM), 1) << key;
    }
    return context;
  }

  // `handshake` is SSL_connect or SSL_accept.
  PeerConnection(SSL_CTX* context, int socket, int (*handshake)(SSL*))
      : session_(SSL_new(context), SSL_free) {
    // One system call carries many records.
    BIO* const buffered = BIO_push(BIO_new(BIO_f_buffer()), BIO_new_socket(socket, BIO_CLOSE));
    CHECK_EQ(BIO_set_buffer_size(buffered, kBufferBytes), 1);
    SSL_set_bio(session_.get(), buffered, buffered);
    CHECK_EQ(handshake(session_.get()), 1);
  }

  void Send(Operation operation, const Cell& cell = {}, const char* data = nullptr) {
    const Command command{operation, cell};
    Write(&command, sizeof(command));
    if (operation == kAppend) Write(data, cell.bytes);
    if (operation == kSync || operation == kFlush) Flush();
  }

  void Receive(void* data, size_t bytes) {
    for (size_t done = 0, more = 0; done < bytes; done += more) {
      CHECK(SSL_read_ex(session_.get(), static_cast<char*>(data) + done, bytes - done, &more) == 1);
    }
  }

  [[noreturn]] void Serve(ReferenceDisks& disks) {
    std::vector<char> buffer(kCellBytesMax);
    std::vector<Cell> appended;
    const auto disk_of = [&](const Cell& cell) -> auto& { return disks[cell.disk % disks.size()]; };
    while (true) {
      Command command;
      Receive(&command, sizeof(command));
      Cell& cell = command.cell;
      CHECK_LE(cell.bytes, buffer.size());
      switch (command.operation) {
        case kAppend:
          Receive(buffer.data(), cell.bytes);
          cell.Verify(buffer.data());
          disk_of(cell).Append(cell, buffer.data());
          appended.push_back(cell);
          break;
        case kRead:
          Write(disk_of(cell).Data(cell), cell.bytes);
          break;
        case kSync:
          for (const Cell& one : appended) disk_of(one).StartSync(one);
          for (const Cell& one : std::exchange(appended, {})) {
            disk_of(one).AwaitSync(one);
            Write(&one.offset, sizeof(one.offset));
          }
          [[fallthrough]];
        case kFlush:
          Flush();
      }
    }
  }

 private:
  static constexpr long kBufferBytes = KiB(256);

  struct Command {
    Operation operation = kFlush;
    Cell cell;
  };

  void Write(const void* data, size_t bytes) {
    CHECK_GT(SSL_write(session_.get(), data, static_cast<int>(bytes)), 0);
  }
  void Flush() { CHECK_EQ(BIO_flush(SSL_get_wbio(session_.get())), 1); }

  std::unique_ptr<SSL, decltype(&SSL_free)> session_;
};

}  // namespace ballast::bench
