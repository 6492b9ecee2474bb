// SPDX-License-Identifier: Apache-2.0
// Also the subcommands `presign` and `certificate`.
#include "programs/ballast/s3/own_endpoint.h"

#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "admin/message_json.h"
#include "catalog/identity/session_epoch.h"
#include "catalog/records/sealing_keys.h"
#include "common/base/status_macros.h"
#include "common/cli/text_file.h"
#include "common/env/clock.h"
#include "common/rpc/server/own_address.h"
#include "common/security/certificates.h"
#include "common/security/crypto.h"
#include "common/types/objects/buckets.h"
#include "programs/ballast/connection/admin_clients.h"
#include "programs/ballast/objects/object_path.h"
#include "programs/ballast/objects/s3_names.h"
#include "programs/ballast/s3/verbs.h"
#include "s3/auth/sessions.h"
#include "s3/auth/signature_v4.h"

namespace ballast::s3 {
namespace {

constexpr size_t kSessionIdBytes = 8;
constexpr absl::Duration kLinkLifetimeMax = absl::Hours(7 * 24);  // of signature version 4

struct PresignFlags {
  std::string expires = "1h";
  bool uploads = false;
  std::string url;
  absl::Duration lifetime;
};

absl::Status CheckPresign(PresignFlags& flags, const client::CliOptions& options) {
  uint64_t seconds = 0;
  if (ParseNumber(flags.expires, &seconds)) flags.expires += "s";
  if (!ParseTimeSpan(flags.expires, absl::Seconds(1), &flags.lifetime) ||
      flags.lifetime < absl::Seconds(1) || flags.lifetime > kLinkLifetimeMax) {
    return client::Misuse("--expires: 1s to 7d");
  }
  const absl::string_view key = absl::StripPrefix(options.key, client::kS3Scheme);
  if (BucketOfKey(key).empty() || BucketOfKey(key).size() + 1 == key.size())
    return client::Misuse("name an object, as in s3://BUCKET/KEY");
  return flags.url.empty() ? absl::OkStatus() : importer::CheckStoreUrl("--url", flags.url);
}

absl::Status RunPresign(client::Command& command, const PresignFlags& flags) {
  const std::string& key = command.options.key;
  // A link for downloads that leads nowhere is a typing error.
  const absl::Status found =
      flags.uploads ? client::CheckBucketExists(command, key) : command.objects->Stat(key).status();
  if (!absl::IsInvalidArgument(found))
    RETURN_IF_ERROR(found);  // such an object needs its SSE-C key
  importer::StoreOptions store;
  if (command.endpoint != nullptr) {
    store = *command.endpoint;
  } else {
    ASSIGN_OR_RETURN(const auto server,
                     command.Call<api::DescribeResponse>(api::DescribeRequest()));
    store.url = server.s3_url();
    RETURN_IF_ERROR(StartSession(*command.client, flags.lifetime, store));
  }
  if (!flags.url.empty()) store.url = flags.url;
  if (store.url.empty())
    return absl::FailedPreconditionError("give the URL of the S3 endpoint in --url");
  if (client::IsLoopbackUrl(store.url) && command.notes_wanted())
    client::Note("this link works only on this machine; for others, give the store's URL in --url");
  const std::string bucket(BucketOfKey(key));
  const absl::Time now = RealClock().WallNow();
  const std::string url = PresignedUrl({.s3_url = std::string(absl::StripSuffix(store.url, "/")),
                                        .region = store.region,
                                        .access_key_id = store.key_id,
                                        .secret = store.secret,
                                        .bucket = bucket,
                                        .key = key.substr(bucket.size() + 1),
                                        .signed_at = now,
                                        .valid_for = flags.lifetime,
                                        .method = flags.uploads ? "PUT" : "GET",
                                        .session_token = store.session_token});
  const admin::Json json = {{"url", url},
                            {"expires_unix_ms", absl::ToUnixMillis(now + flags.lifetime)}};
  return PrintEither(command, admin::JsonText(json), url + "\n");
}

absl::Status RunCertificate(client::Command& command) {
  ASSIGN_OR_RETURN(const auto server, command.Call<api::DescribeResponse>(api::DescribeRequest()));
  if (!server.has_https_authority()) {
    return absl::FailedPreconditionError(
        "the store's own authority is not in use; start ballastd with --tls");
  }
  std::string authorities = server.https_authority();
  // After a rotation, each machine changes to the new authority at its next start.
  if (command.client != nullptr) {
    const auto keys = client::SealingKeys(*command.client).Fetch();
    if (keys.ok() && !keys->current.empty()) {
      ASSIGN_OR_RETURN(
          const security::Credentials next,
          security::IssueHttpsCertificate(keys->current, {"localhost"}, RealClock().WallNow()));
      if (security::PublicKeyOfCertificate(next.authority) !=
          security::PublicKeyOfCertificate(authorities))
        authorities += next.authority;
    }
  }
  return PrintEither(command, admin::JsonText({{"authority", authorities}}), authorities);
}

// The same for all processes that see the same process ids.
std::string TemporaryKeyPrefix() {
  char host[256] = {};
  ::gethostname(host, sizeof(host) - 1);
  struct stat pids = {};
  ::stat("/proc/self/ns/pid", &pids);
  const std::string machine = cli::ReadTextFile("/etc/machine-id").value_or("");
  const std::string hash = Sha256(absl::StrCat(host, " ", machine, " ", pids.st_ino));
  return absl::StrCat("import-", absl::BytesToHexString(hash.substr(0, 6)), "-");
}

// Removes the keys that killed imports left behind, and returns the id for this process.
absl::StatusOr<std::string> ClaimKeyId(client::Command& command) {
  const std::string prefix = TemporaryKeyPrefix();
  ASSIGN_OR_RETURN(const std::vector<client::AccessKey> existing,
                   client::AccessKeys(*command.client).List());
  for (const client::AccessKey& key : existing) {
    absl::string_view rest = key.id;
    pid_t pid = 0;
    if (absl::ConsumePrefix(&rest, prefix) && absl::SimpleAtoi(rest, &pid) && pid > 0 &&
        (pid == ::getpid() || (::kill(pid, 0) != 0 && errno == ESRCH))) {
      RemoveTemporaryKey(command, key.id).IgnoreError();  // another import may have been faster
    }
  }
  return absl::StrCat(prefix, ::getpid());
}

}  // namespace

absl::Status FollowHttps(client::Command& command, importer::StoreOptions& store) {
  if (!IsOwnHost(command.options.cluster.front())) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto server, command.Call<api::DescribeResponse>(api::DescribeRequest()));
  if (store.url == kDefaultEndpointUrl && absl::StartsWith(server.s3_url(), "https:"))
    store.url = server.s3_url();
  if (store.url == server.s3_url() && store.ca_file.empty())
    store.certificates = server.https_authority();
  return absl::OkStatus();
}

absl::Status StartSession(client::Client& client, absl::Duration lifetime,
                          importer::StoreOptions& store) {
  ASSIGN_OR_RETURN(const std::vector<client::AccessKey> keys, client::AccessKeys(client).List());
  const auto parent = std::find_if(keys.begin(), keys.end(), [](const client::AccessKey& key) {
    return key.user.empty() && !key.read_only && key.buckets.empty() && key.expires_unix_ms == 0 &&
           !key.secret.empty() && !key.disabled && key.policy.empty();
  });
  if (parent == keys.end()) {
    return absl::FailedPreconditionError(
        "the store has no unrestricted, permanent access key; run 'ballast key create'");
  }
  const Session session{MakeSessionId(security::RandomBytes(kSessionIdBytes)), parent->id,
                        static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow() + lifetime)),
                        ""};
  ASSIGN_OR_RETURN(const std::string epoch, client::ReadSessionEpoch(client));
  SessionCredentials credentials =
      IssueSession(session, {parent->secret, parent->created_unix_ms, epoch});
  store.key_id = session.id;
  store.secret = std::move(credentials.secret);
  store.session_token = std::move(credentials.token);
  return absl::OkStatus();
}

void AddLinkVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<PresignFlags>();
  verbs
      .Add("presign", "Print a link with which anybody can download or upload one object", flags,
           RunPresign,
           [flags, &cli = verbs.options](const Given&) { return CheckPresign(*flags, cli); })
      .Positional("KEY", &verbs.options.key, "Object key")
      .String("--url", &flags->url,
              "URL at which the link's users reach the store (default: the endpoint's own)")
      .NoEnvironment()
      .String("--expires", &flags->expires, "How long the link works, at most 7d")
      .Alias("--expires-in")
      .Bool("--upload", &flags->uploads, "Make a link for a PUT, as by 'curl -T FILE LINK'")
      .Footer(
          "The link ends early if the access key that signed it is disabled.\n"
          "Example: ballast presign s3://films/film.mkv --expires 2d --url https://s3.example.org");
  verbs
      .Add("certificate", "Print the authority that clients must trust after 'ballastd --tls'",
           RunCertificate)
      .Footer("Example: ballast certificate > ballast-ca.pem");
}

absl::Status RemoveTemporaryKey(client::Command& command, const std::string& id) {
  // No server can be called for a command that is cancelled.
  if (command.cancel.cancelled()) return client::AccessKeys(*command.client).Remove(id);
  api::RemoveKeyRequest request;
  request.set_id(id);
  request.set_disable_created(false);
  return command.Call<api::RemoveKeyResponse>(request).status();
}

absl::StatusOr<api::AccessKey> CreateTemporaryKey(client::Command& command) {
  api::CreateKeyRequest request;
  ASSIGN_OR_RETURN(*request.mutable_id(), ClaimKeyId(command));
  return command.Call<api::AccessKey>(request);
}

}  // namespace ballast::s3
