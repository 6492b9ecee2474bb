// SPDX-License-Identifier: Apache-2.0
// The store "limit" of ./dev bench erasure. It does only what every store with MD5 ETags, 4+2
// coding, checksums and syncs must do: it has no signatures, stored metadata or recovery, and any
// failure ends it. It listens on port 9000 of HOST, and prints a line when it is ready.
//
// The front serves PUT and GET. If it has all disks, it also serves POST /lose, after which GETs
// avoid the last two, and POST /rebuild, which starts to write the last one's cells to a new file.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <cstring>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "bench/erasure/reference_disk.h"
#include "bench/erasure/reference_peer.h"
#include "common/base/reed_solomon.h"
#include "s3/body/md5.h"

namespace ballast::bench {
namespace {

constexpr uint32_t kData = 4;
constexpr uint32_t kDisks = 6;
constexpr uint16_t kPort = 9000;
constexpr int kConnectionsMax = 32;
constexpr int kRebuildThreads = 8;
constexpr size_t kHeadBytesMax = 4096;
constexpr uint64_t kObjectBytesMax = MiB(256);  // so that all kRead commands fit into a socket

using Stripe = std::array<Cell, kDisks>;  // by fragment, and each fragment stays on one disk
using Fragments = std::vector<uint32_t>;
using Names = std::vector<std::string>;

struct Object {
  uint64_t bytes = 0;
  std::vector<Stripe> stripes;
};

// What the threads of the front share.
struct Store {
  Names directories;
  ReferenceDisks disks;
  std::atomic<uint32_t> rotation = 0;
  std::atomic<uint32_t> readable_disks = kDisks;
  std::mutex mu;
  std::map<std::string, std::shared_ptr<const Object>> objects;  // guarded by mu
};

// The first four fragments on the disks below `disks`, so data rather than parity.
Fragments SourcesOf(const Stripe& stripe, uint32_t disks) {
  Fragments sources;
  for (uint32_t i = 0; sources.size() < kData; ++i) {
    if (stripe[i].disk < disks) sources.push_back(i);
  }
  return sources;
}

// Takes objects from `next` on, and writes and syncs their fragments of the last disk.
void Rebuild(const Store& store, const std::vector<std::shared_ptr<const Object>>& objects,
             std::atomic<size_t>& next, ReferenceDisk& target) {
  std::vector<char> buffer(kCellBytesMax);
  for (size_t turn = next++; turn < objects.size(); turn = next++) {
    const std::vector<Stripe>& stripes = objects[turn]->stripes;
    const Fragments sources = SourcesOf(stripes[0], kDisks - 1);
    const uint32_t lost = kDisks - 1 - stripes[0][0].disk;
    const ReedSolomon decoder(sources, {lost});
    Cell rebuilt;
    for (const Stripe& stripe : stripes) {
      const char* inputs[kData];
      for (uint32_t i = 0; i < kData; ++i) {
        const Cell& cell = stripe[sources[i]];
        inputs[i] = store.disks[cell.disk].Data(cell);
        cell.Verify(inputs[i]);
      }
      rebuilt = stripe[lost];
      rebuilt.cached = 0;
      decoder.Apply(inputs, {buffer.data()}, rebuilt.bytes);
      rebuilt.Verify(buffer.data());
      target.Append(rebuilt, buffer.data());
    }
    target.StartSync(rebuilt);
    target.AwaitSync(rebuilt);
  }
}

[[noreturn]] void RunRebuild(Store& store) {
  std::vector<std::shared_ptr<const Object>> objects;
  {
    const std::lock_guard lock(store.mu);
    for (const auto& [path, object] : store.objects) objects.push_back(object);
  }
  ReferenceDisk target(store.directories.back());
  std::atomic<size_t> next = 0;
  for (int i = 0; i < kRebuildThreads; ++i) {
    std::thread([&] { Rebuild(store, objects, next, target); }).detach();
  }
  while (true) pause();
}

// Serves one client at a time, with buffers and connections to the peers that it keeps.
class Front {
 public:
  Front(Store& store, std::vector<PeerConnection> peers)
      : store_(store), peers_(std::move(peers)) {}

  void Serve(int client) {
    client_ = client;
    for (std::string head = ReceiveHead(); !head.empty(); head = ReceiveHead()) Handle(head);
    close(client);
  }

 private:
  // Empty at the end of the connection. The body stays in the socket.
  std::string ReceiveHead() const {
    char head[kHeadBytesMax];
    for (size_t size = 0; size < sizeof(head);) {
      const ssize_t more = recv(client_, head + size, sizeof(head) - size, MSG_PEEK);
      if (more <= 0) break;
      const absl::string_view seen(head, size + static_cast<size_t>(more));
      const size_t blank = seen.find("\r\n\r\n");
      const size_t end = blank == seen.npos ? seen.size() : blank + 4;
      Receive(head + size, end - size);
      size = end;
      if (blank != seen.npos) return {head, size};
    }
    return "";
  }

  void Handle(const std::string& head) {
    const Names words = absl::StrSplit(head, absl::MaxSplits(absl::ByAnyChar(" ?"), 2));
    CHECK_EQ(words.size(), 3U) << head;
    const std::string& method = words[0];
    const std::string& path = words[1];
    if (method == "GET") return Get(path);
    constexpr absl::string_view kLength = "\ncontent-length:";
    const size_t at = absl::string_view(absl::AsciiStrToLower(head)).find(kLength);
    const uint64_t bytes = at == head.npos ? 0 : strtoull(&head[at + kLength.size()], nullptr, 10);
    CHECK_LE(bytes, kObjectBytesMax);
    if (method == "PUT" && bytes > 0) return Put(path, bytes);
    if (method == "POST") {
      CHECK(peers_.empty() && (path == "/lose" || path == "/rebuild")) << head;
      if (path == "/lose") store_.readable_disks = kData;
      if (path == "/rebuild") std::thread(RunRebuild, std::ref(store_)).detach();
    }
    Send("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
  }

  void Put(const std::string& path, uint64_t bytes) {
    const auto object = std::make_shared<Object>();
    object->bytes = bytes;
    // With this hint, the MD5 of a small object also overlaps with its sync.
    const auto md5 = s3::InBackground(std::make_unique<s3::Md5>(), kObjectBytesMax);
    const uint32_t first_disk = store_.rotation++ % kDisks;
    for (uint64_t left = bytes; left > 0;) {
      const size_t step = std::min(left, kData * kCellBytesMax);
      Receive(buffer_.data(), step);
      md5->Add({buffer_.data(), step});
      object->stripes.push_back(Append(step, first_disk));
      left -= step;
    }
    Sync(object->stripes);
    {
      const std::lock_guard lock(store_.mu);
      store_.objects[path] = object;
    }
    Send(absl::StrCat("HTTP/1.1 200 OK\r\nETag: \"", absl::BytesToHexString(md5->Finish()),
                      "\"\r\nContent-Length: 0\r\n\r\n"));
  }

  // Codes the first `bytes` of the buffer. Whatever follows them there pads the last cell.
  Stripe Append(size_t bytes, uint32_t first_disk) {
    const auto cell_bytes = static_cast<uint32_t>(CeilDiv(bytes, kData));
    const auto data = [&](size_t fragment) { return buffer_.data() + fragment * cell_bytes; };
    encoder_.Apply({data(0), data(1), data(2), data(3)}, {data(4), data(5)}, cell_bytes);
    Stripe stripe;
    for (uint32_t i = 0; i < kDisks; ++i) {
      Cell& cell = stripe[i];
      cell = {.disk = (first_disk + i) % kDisks,
              .bytes = cell_bytes,
              .crc = ComputeCrc32c({data(i), cell_bytes}),
              .cached = i < kData};
      if (PeerConnection* const peer = PeerOf(cell)) {
        peer->Send(PeerConnection::kAppend, cell, data(i));
      } else {
        store_.disks[cell.disk].Append(cell, data(i));
      }
    }
    return stripe;
  }

  // Also sets the offsets of the peers' cells.
  void Sync(std::vector<Stripe>& stripes) {
    for (PeerConnection& peer : peers_) peer.Send(PeerConnection::kSync);
    for (const Cell& cell : stripes.back()) {
      if (PeerOf(cell) == nullptr) store_.disks[cell.disk].StartSync(cell);
    }
    for (Stripe& stripe : stripes) {
      for (Cell& cell : stripe) {
        if (PeerConnection* const peer = PeerOf(cell)) {
          peer->Receive(&cell.offset, sizeof(cell.offset));
        } else {
          store_.disks[cell.disk].AwaitSync(cell);
        }
      }
    }
  }

  void Get(const std::string& path) {
    std::unique_lock lock(store_.mu);
    const auto found = store_.objects.find(path);
    const auto object = found == store_.objects.end() ? nullptr : found->second;
    lock.unlock();
    if (object == nullptr) return Send("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n");
    const Fragments sources = SourcesOf(object->stripes[0], store_.readable_disks);
    Fragments lost;
    for (uint32_t i = 0; i < kData; ++i) {
      if (std::ranges::count(sources, i) == 0) lost.push_back(i);
    }
    const auto decoder = lost.empty() ? nullptr : std::make_unique<ReedSolomon>(sources, lost);
    for (const Stripe& stripe : object->stripes) {
      for (const uint32_t i : sources) {
        if (auto* const peer = PeerOf(stripe[i])) peer->Send(PeerConnection::kRead, stripe[i]);
      }
    }
    for (PeerConnection& peer : peers_) peer.Send(PeerConnection::kFlush);
    Send(absl::StrCat("HTTP/1.1 200 OK\r\nContent-Length: ", object->bytes, "\r\n\r\n"), MSG_MORE);
    uint64_t left = object->bytes;
    for (const Stripe& stripe : object->stripes) {
      if (decoder != nullptr) Decode(stripe, sources, *decoder, lost);
      for (uint32_t i = 0; i < kData; ++i) {
        const size_t bytes = std::min<uint64_t>(left, stripe[i].bytes);
        if (decoder == nullptr) Read(stripe[i], Slot(i));
        if (PeerOf(stripe[i]) != nullptr || stripe[i].disk >= store_.readable_disks) {
          Send({Slot(i), bytes});
        } else {
          SendFromFile(stripe[i], bytes);
        }
        left -= bytes;
      }
    }
  }

  // Into the slots of the lost fragments.
  void Decode(const Stripe& stripe, const Fragments& sources, const ReedSolomon& decoder,
              const Fragments& lost) {
    const char* inputs[kData];
    for (uint32_t i = 0; i < kData; ++i) inputs[i] = Read(stripe[sources[i]], Slot(sources[i]));
    char* const outputs[] = {Slot(lost.front()), Slot(lost.back())};
    decoder.Apply(inputs, {outputs, lost.size()}, stripe[0].bytes);
  }

  // The verified bytes: a peer's in `slot`, and local ones in the page cache.
  const char* Read(const Cell& cell, char* slot) {
    PeerConnection* const peer = PeerOf(cell);
    if (peer != nullptr) peer->Receive(slot, cell.bytes);
    const char* const data = peer != nullptr ? slot : store_.disks[cell.disk].Data(cell);
    cell.Verify(data);
    return data;
  }

  char* Slot(size_t fragment) { return buffer_.data() + fragment * kCellBytesMax; }

  // Null for a local cell.
  PeerConnection* PeerOf(const Cell& cell) {
    const size_t machine = cell.disk / store_.disks.size();
    return machine == 0 ? nullptr : &peers_[machine - 1];
  }

  void Receive(char* data, size_t bytes) const {
    CHECK_EQ(recv(client_, data, bytes, MSG_WAITALL), static_cast<ssize_t>(bytes));
  }

  void Send(absl::string_view bytes, int flags = 0) const {
    CHECK_EQ(send(client_, bytes.data(), bytes.size(), flags), std::ssize(bytes));
  }

  void SendFromFile(const Cell& cell, size_t bytes) const {
    auto offset = static_cast<off_t>(cell.offset);
    CHECK_EQ(sendfile(client_, store_.disks[cell.disk].file(), &offset, bytes),
             static_cast<ssize_t>(bytes));
  }

  Store& store_;
  std::vector<PeerConnection> peers_;
  const ReedSolomon encoder_ = ReedSolomon::Encoder(kData, kData, kDisks - kData);
  std::vector<char> buffer_ = std::vector<char>(kDisks * kCellBytesMax);
  int client_ = -1;
};

// `attach` is bind or connect. Accepted sockets inherit TCP_NODELAY.
int NewSocket(const std::string& host, int (*attach)(int, const sockaddr*, socklen_t)) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(kPort);
  CHECK_EQ(inet_pton(AF_INET, host.c_str(), &address.sin_addr), 1) << host;
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  CHECK(attach(fd, reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0)
      << host << ": " << std::strerror(errno);
  return fd;
}

// The hasher's thread inherits a low priority, so that it finds many inputs to hash together.
void StartHashThread() {
  std::thread([] {
    setpriority(PRIO_PROCESS, 0, 10);
    s3::InBackground(std::make_unique<s3::Md5>(), kObjectBytesMax)->Add("x");
  }).join();
}

// `rest`: the certificate, and a peer's key or the front's peers.
[[noreturn]] void Run(bool is_peer, const char* host, const char* directories, char** rest) {
  Store store;
  store.directories = absl::StrSplit(directories, ',');
  for (const std::string& directory : store.directories) store.disks.emplace_back(directory);
  const int listener = NewSocket(host, bind);
  CHECK_EQ(listen(listener, kConnectionsMax), 0);
  SSL_CTX* const tls =
      rest == nullptr ? nullptr : PeerConnection::NewContext(rest[0], is_peer ? rest[1] : nullptr);
  StartHashThread();
  Names peer_hosts;
  if (!is_peer && rest != nullptr) peer_hosts = absl::StrSplit(rest[1], ',');
  CHECK(is_peer || store.disks.size() * (1 + peer_hosts.size()) == kDisks) << "not six disks";
  for (int i = 0; i < kConnectionsMax; ++i) {
    if (is_peer) {
      std::thread([&] {
        PeerConnection(tls, accept(listener, nullptr, nullptr), SSL_accept).Serve(store.disks);
      }).detach();
      continue;
    }
    std::vector<PeerConnection> peers;
    peers.reserve(peer_hosts.size());
    for (const auto& peer : peer_hosts)
      peers.emplace_back(tls, NewSocket(peer, connect), SSL_connect);
    std::thread([listener, front = Front(store, std::move(peers))]() mutable {
      while (true) front.Serve(accept(listener, nullptr, nullptr));
    }).detach();
  }
  std::puts("ready");
  std::fflush(stdout);
  while (true) pause();
}

}  // namespace
}  // namespace ballast::bench

int main(int argc, char** argv) {
  const absl::string_view role = argc > 1 ? argv[1] : "";
  if ((role == "front" && (argc == 4 || argc == 6)) || (role == "peer" && argc == 6)) {
    ballast::bench::Run(role == "peer", argv[2], argv[3], argc == 6 ? argv + 4 : nullptr);
  }
  std::fputs(
      "usage: reference_server front HOST DIRECTORY,... [CERTIFICATE PEER_HOST,...]\n"
      "       reference_server peer HOST DIRECTORY,... CERTIFICATE KEY\n",
      stderr);
  return 2;
}
