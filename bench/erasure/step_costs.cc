// SPDX-License-Identifier: Apache-2.0
// step_costs DIRECTORY CERTIFICATE KEY: prints, as JSON, the CPU seconds per MiB of each step that
// the bytes of a large object cannot avoid. Each step runs alone, on a buffer that stays in the
// processor's cache, and the best of several runs counts. A transfer includes both of its ends.
#include <fcntl.h>
#include <netinet/in.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <functional>
#include <limits>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "common/base/reed_solomon.h"

namespace ballast::bench {
namespace {

constexpr int kPartBytes = 256 << 10;
constexpr int kRunMebibytes = 64;
constexpr int kRunParts = (kRunMebibytes << 20) / kPartBytes;
constexpr int kRuns = 5;

using Step = std::function<void(char* part)>;

void Repeat(const Step& step) {
  std::vector<char> part(kPartBytes, 'x');
  for (int i = 0; i < kRunParts; ++i) step(part.data());
}

// `run` handles kRunMebibytes.
double CostOfRun(const std::function<void()>& run) {
  double best = std::numeric_limits<double>::max();
  for (int i = 0; i < kRuns; ++i) {
    const std::clock_t begin = std::clock();
    run();
    best = std::min(best, static_cast<double>(std::clock() - begin) / CLOCKS_PER_SEC);
  }
  return best / kRunMebibytes;
}

double CostOfStep(const Step& step) {
  return CostOfRun([&] { Repeat(step); });
}

double CostOfTransfer(const Step& send_part, const Step& receive_part) {
  return CostOfRun([&] {
    std::thread receiver([&] { Repeat(receive_part); });
    Repeat(send_part);
    receiver.join();
  });
}

// Both ends of a TCP connection on loopback.
struct Connection {
  Connection() {
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    auto* name = reinterpret_cast<sockaddr*>(&address);
    socklen_t length = sizeof(address);
    CHECK(bind(listener, name, length) == 0 && listen(listener, 1) == 0 &&
          getsockname(listener, name, &length) == 0 && connect(client, name, length) == 0);
    server = accept(listener, nullptr, nullptr);
    close(listener);
  }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection() {
    close(client);
    close(server);
  }

  int client = socket(AF_INET, SOCK_STREAM, 0);
  int server = -1;
};

double SocketCost() {
  const Connection ends;
  return CostOfTransfer(
      [&](char* part) { CHECK_EQ(send(ends.client, part, kPartBytes, 0), kPartBytes); },
      [&](char* part) { CHECK_EQ(recv(ends.server, part, kPartBytes, MSG_WAITALL), kPartBytes); });
}

// Whole parts are written to the socket and read from it, rather than single records.
double TlsCost(const char* certificate, const char* key) {
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(SSL_CTX_new(TLS_method()),
                                                                  SSL_CTX_free);
  CHECK(SSL_CTX_use_certificate_chain_file(context.get(), certificate) == 1 &&
        SSL_CTX_use_PrivateKey_file(context.get(), key, SSL_FILETYPE_PEM) == 1 &&
        SSL_CTX_set_ciphersuites(context.get(), "TLS_AES_128_GCM_SHA256") == 1);
  SSL_CTX_set_read_ahead(context.get(), 1);
  SSL_CTX_set_default_read_buffer_len(context.get(), kPartBytes);
  const Connection ends;
  using Session = std::unique_ptr<SSL, decltype(&SSL_free)>;
  const Session client(SSL_new(context.get()), SSL_free);
  const Session server(SSL_new(context.get()), SSL_free);
  CHECK(SSL_set_fd(client.get(), ends.client) == 1 && SSL_set_fd(server.get(), ends.server) == 1);
  std::thread acceptor([&] { CHECK_EQ(SSL_accept(server.get()), 1); });
  CHECK_EQ(SSL_connect(client.get()), 1);
  acceptor.join();
  BIO* buffered = BIO_push(BIO_new(BIO_f_buffer()), BIO_new_socket(ends.client, BIO_NOCLOSE));
  CHECK_EQ(BIO_set_write_buffer_size(buffered, 2L * kPartBytes), 1);
  SSL_set0_wbio(client.get(), buffered);
  return CostOfTransfer(
      [&](char* part) {
        CHECK(SSL_write(client.get(), part, kPartBytes) == kPartBytes && BIO_flush(buffered) == 1);
      },
      [&](char* part) {
        for (int done = 0; done < kPartBytes;) {
          const int bytes = SSL_read(server.get(), part + done, kPartBytes - done);
          CHECK_GT(bytes, 0);
          done += bytes;
        }
      });
}

double Md5Cost() {
  return CostOfStep([](char* part) {
    unsigned char digest[EVP_MAX_MD_SIZE];
    CHECK_EQ(EVP_Digest(part, kPartBytes, digest, nullptr, EVP_md5(), nullptr), 1);
  });
}

double Crc32cCost() {
  return CostOfStep([](char* part) { ComputeCrc32c(absl::string_view(part, kPartBytes)); });
}

// Of two parity fragments, per MiB of the four data fragments.
double CodingCost() {
  constexpr size_t kCellBytes = kPartBytes / 4;
  const ReedSolomon encoder = ReedSolomon::Encoder(4, 4, 2);
  std::vector<char> parity(2 * kCellBytes);
  char* const outputs[] = {parity.data(), parity.data() + kCellBytes};
  return CostOfStep([&](char* part) {
    encoder.Apply({part, part + kCellBytes, part + 2 * kCellBytes, part + 3 * kCellBytes}, outputs,
                  kCellBytes);
  });
}

// Appends through the page cache, and syncs.
double WriteCost(int file) {
  return CostOfRun([&] {
    CHECK_EQ(posix_fallocate(file, lseek(file, 0, SEEK_CUR), off_t{kRunMebibytes} << 20), 0);
    Repeat([&](char* part) { CHECK_EQ(write(file, part, kPartBytes), kPartBytes); });
    CHECK_EQ(fdatasync(file), 0);
  });
}

// From the page cache. Requires: WriteCost has filled the file.
double ReadCost(int file) {
  CHECK_EQ(lseek(file, 0, SEEK_SET), 0);
  return CostOfStep([&](char* part) { CHECK_EQ(read(file, part, kPartBytes), kPartBytes); });
}

void PrintCosts(const char* directory, const char* certificate, const char* key) {
  const int file = open(directory, O_TMPFILE | O_RDWR, 0600);
  CHECK(file >= 0) << directory;
  const double write_cost = WriteCost(file);
  const double read_cost = ReadCost(file);
  close(file);
  std::printf(R"({"socket": %g, "TLS": %g, "MD5": %g, "CRC32C": %g, "coding": %g, )"
              R"("file write": %g, "file read": %g})"
              "\n",
              SocketCost(), TlsCost(certificate, key), Md5Cost(), Crc32cCost(), CodingCost(),
              write_cost, read_cost);
}

}  // namespace
}  // namespace ballast::bench

int main(int argc, char** argv) {
  if (argc != 4) {
    std::fputs("usage: step_costs DIRECTORY CERTIFICATE KEY\n", stderr);
    return 2;
  }
  ballast::bench::PrintCosts(argv[1], argv[2], argv[3]);
  return 0;
}
