// SPDX-License-Identifier: Apache-2.0
// Stores a file as an object and reads it back into another file.
#include <iostream>
#include <string>

#include "client/client.h"
#include "common/base/status_macros.h"

namespace {

absl::Status RoundTrip(const std::string& cluster, const std::string& from, const std::string& key,
                       const std::string& to) {
  ballast::client::ClientOptions options;
  options.cluster = {cluster};
  ASSIGN_OR_RETURN(const auto client, ballast::client::Client::Connect(options));
  ASSIGN_OR_RETURN(const auto source, ballast::client::OpenFileSource(from));
  RETURN_IF_ERROR(client->Put(key, *source, {}).status());
  ASSIGN_OR_RETURN(const auto sink, ballast::client::CreateFileSink(to));
  return client->Get(key, *sink, {}).status();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 5) {
    std::cerr << "usage: round_trip HOST:PORT FILE KEY COPY\n";
    return 2;
  }
  const absl::Status status = RoundTrip(argv[1], argv[2], argv[3], argv[4]);
  if (!status.ok()) {
    std::cerr << "round_trip: " << status.message() << "\n";
  }
  return status.ok() ? 0 : 1;
}
