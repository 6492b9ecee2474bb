// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/host_record.h"

#include "common/base/crc32c.h"
#include "common/raft/wire_bytes.h"

namespace ballast::mirror {
namespace {

constexpr absl::string_view kHostMagic = "BLSTHOST";
constexpr uint32_t kHostVersion = 1;

}  // namespace

const HostDisk* HostRecord::Find(absl::string_view path) const {
  for (const HostDisk& disk : disks) {
    if (disk.path == path) return &disk;
  }
  return nullptr;
}

std::string EncodeHostRecord(const HostRecord& record) {
  std::string out(kHostMagic);
  PutU32(&out, kHostVersion);
  PutU64(&out, record.epoch);
  for (const HostDisk& disk : record.disks) {
    PutBytes(&out, disk.path);
    PutBytes(&out, disk.location.mount);
    PutBytes(&out, disk.location.inner_path);
    for (const bool flag : {disk.in_use, disk.holds_copy, disk.shares_device}) {
      PutU8(&out, flag ? 1 : 0);
    }
  }
  PutU32(&out, ComputeCrc32c(out).value);
  return out;
}

absl::StatusOr<HostRecord> DecodeHostRecord(absl::string_view bytes) {
  const absl::Status damaged = absl::DataLossError("damaged, or written by a newer release");
  if (bytes.size() < sizeof(uint32_t)) return damaged;
  const absl::string_view body = bytes.substr(0, bytes.size() - sizeof(uint32_t));
  ByteReader in(body);
  if (ByteReader(bytes.substr(body.size())).U32() != ComputeCrc32c(body).value ||
      in.Raw(kHostMagic.size()) != kHostMagic || in.U32() != kHostVersion) {
    return damaged;
  }
  HostRecord record;
  record.epoch = in.U64();
  while (in.ok() && in.left() > 0) {
    HostDisk& disk = record.disks.emplace_back();
    for (std::string* text : {&disk.path, &disk.location.mount, &disk.location.inner_path}) {
      *text = std::string(in.Bytes(body.size()));
    }
    for (bool* flag : {&disk.in_use, &disk.holds_copy, &disk.shares_device}) *flag = in.U8() != 0;
  }
  if (!in.ok()) return damaged;
  return record;
}

}  // namespace ballast::mirror
