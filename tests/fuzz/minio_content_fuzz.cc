// SPDX-License-Identifier: Apache-2.0
// Any bytes as MinIO's compressed and encrypted streams, and as its wrapped keys.
#include <cstddef>
#include <cstdint>
#include <string>

#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "importer/minio/disks/content.h"
#include "importer/minio/disks/data_keys.h"
#include "importer/minio/disks/deployment.h"

namespace ballast::s3::importer::minio {
namespace {

constexpr char kCorpusKey[] = "main-key:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

ByteStream InSmallPieces(absl::string_view bytes) {
  return [bytes]() mutable {
    const absl::string_view piece = bytes.substr(0, 3);
    bytes.remove_prefix(piece.size());
    return piece;
  };
}

void Decode(absl::string_view bytes) {
  if (std::string block; DecodeS2Block(bytes, block)) CHECK(block.size() <= MiB(4));
  CHECK(ReadStream(Decompressed(StreamOf(bytes)), MiB(8)) ==
        ReadStream(Decompressed(InSmallPieces(bytes)), MiB(8)));
  const absl::string_view named = kCorpusKey;
  const std::string key = FromBase64(named.substr(named.find(':') + 1));
  const auto plain = ReadStream(Decrypted(key, InSmallPieces(bytes)), bytes.size());
  if (plain.ok()) CHECK(DecryptedSize(bytes.size()) == plain->size());
  OpenDataKey(kCorpusKey, "main-key", std::string(bytes), KeyContext{{"b", "b/k"}}).IgnoreError();
  if (IsSealedByKeyService(bytes))
    OpenFileHeader(kCorpusKey, "config/iam/format.json", bytes).IgnoreError();
}

}  // namespace
}  // namespace ballast::s3::importer::minio

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ballast::s3::importer::minio::Decode({reinterpret_cast<const char*>(data), size});
  return 0;
}
