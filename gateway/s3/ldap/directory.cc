// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/ldap/directory.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/synchronization/mutex.h"
#include "client/admin/records.h"
#include "client/master/cache_age.h"
#include "client/public/client.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/periodic_job.h"
#include "gateway/s3/ldap/login_gate.h"
#include "gateway/s3/ldap/lookup.h"
#include "gateway/s3/ldap/sync.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/stored_config.h"
#include "protos/findings.pb.h"

namespace ballast::s3::ldap {
namespace {

constexpr size_t kLoginNameBytesMax = 256;
constexpr absl::Duration kSyncRetryMin = absl::Seconds(3);
constexpr absl::Duration kSyncRetryMax = absl::Minutes(1);

// What one record means, as of a second ago at most. It is decoded again only after a change.
template <typename Value>
class WatchedRecord {
 public:
  using Result = absl::StatusOr<std::shared_ptr<const Value>>;

  Result Find(client::Client& client, const char* key, Result (*read)(client::Client&)) {
    const SteadyTime now = RealClock().SteadyNow();
    Known known;
    {
      const absl::ReaderMutexLock lock(&mu_);
      if (client::CacheAge::IsValid(known_.valid_until, now)) return *known_.value;
      known = known_;
    }
    const absl::StatusOr<v1::ObjectInfo> object = client.Stat(key);
    if (!absl::IsNotFound(object.status())) RETURN_IF_ERROR(object.status());
    // A generation can repeat after a restore.
    const Version version =
        object.ok() ? Version(object->generation(), object->modified_unix_ms()) : Version();
    if (std::exchange(known.version, version) != version || !known.value.has_value())
      known.value.emplace(read(client));
    if (!absl::IsInvalidArgument(known.value->status())) RETURN_IF_ERROR(known.value->status());
    known.valid_until = now + client::CacheAge::kMax;
    const absl::MutexLock lock(&mu_);
    if (known.resets == known_.resets) known_ = known;
    return *known.value;
  }

  void Forget() {
    const absl::MutexLock lock(&mu_);
    known_.valid_until = SteadyTime();
    ++known_.resets;
  }

 private:
  using Version = std::pair<uint64_t, uint64_t>;
  struct Known {
    std::optional<Result> value;
    Version version;
    SteadyTime valid_until;
    uint64_t resets = 0;
  };

  absl::Mutex mu_;
  Known known_ ABSL_GUARDED_BY(mu_);
};

absl::StatusOr<std::shared_ptr<const Settings>> LoadSettings(client::Client& client) {
  ASSIGN_OR_RETURN(const config::Stored stored, config::Read(client));
  const config::Settings all = stored.Effective();
  if (!config::IsInUse(all, kEntry)) return std::shared_ptr<const Settings>();
  ASSIGN_OR_RETURN(Settings settings, SettingsOf(all, kEntry, stored.authorities));
  return std::make_shared<const Settings>(std::move(settings));
}

absl::StatusOr<std::shared_ptr<const Mappings>> LoadMappings(client::Client& client) {
  ASSIGN_OR_RETURN(Mappings mappings, ReadMappings(client));
  return std::make_shared<const Mappings>(std::move(mappings));
}

absl::StatusOr<std::optional<Person>> VerifyLogin(client::Client& client, const Settings& settings,
                                                  const std::string& name,
                                                  const std::string& password,
                                                  client::Cancellation& cancel) {
  ASSIGN_OR_RETURN(const auto lookup, Lookup::Open(settings, &cancel));
  ASSIGN_OR_RETURN(const std::optional<std::string> dn, lookup->FindDn(name));
  if (!dn.has_value()) {
    // As many round trips as for a wrong password.
    RETURN_IF_ERROR(
        lookup->CheckPassword("cn=unknown user," + settings.user_bases[0], "none").status());
    return std::nullopt;
  }
  ASSIGN_OR_RETURN(const bool verified, lookup->CheckPassword(*dn, password));
  if (!verified) return std::nullopt;
  ASSIGN_OR_RETURN(std::optional<Person> person, lookup->FindUserByDn(*dn, name));
  if (person.has_value()) RETURN_IF_ERROR(CheckReplacement(client, *lookup, *person));
  return person;
}

absl::Status WrongLogin() { return MakeError(kAccessDenied, "the user name or password is wrong"); }

absl::Status DirectoryUnavailable() {
  return MakeError(kServiceUnavailable,
                   "the LDAP directory is unavailable; the store's status and log show why");
}

JobResult DirectoryFinding(const absl::Status& status, absl::Duration pause) {
  const std::string prefix = absl::StrCat(kEntry, ": ");
  JobResult result(
      absl::UnavailableError(absl::StrCat(prefix, absl::StripPrefix(status.message(), prefix))),
      pause);
  result.finding = v1::Finding::CODE_DIRECTORY_UNAVAILABLE;
  return result;
}

}  // namespace

struct Directory::State {
  explicit State(client::Client& client_in) : client(client_in) {}

  JobResult RunSync(const WatchedRecord<Settings>::Result& found) {
    if (absl::IsInvalidArgument(found.status()))
      return DirectoryFinding(found.status(), kSyncRetryMax);
    if (!found.ok()) return {found.status(), kSyncRetryMin};
    if (*found == nullptr) return {absl::OkStatus(), absl::InfiniteDuration()};
    const absl::Duration interval = (*found)->sync_interval;
    const SteadyTime begun = RealClock().SteadyNow();
    const SyncResult result = SyncAccounts(client, **found, stop, [this] { job.NoteProgress(); });
    if (stop.cancelled()) return absl::OkStatus();
    failing = !result.directory.ok();
    unreachable = absl::IsUnavailable(result.directory);
    const absl::Duration retry = std::min(
        interval, std::clamp(2 * (RealClock().SteadyNow() - begun), kSyncRetryMin, kSyncRetryMax));
    synced = result.directory.ok();
    // Frequent attempts with a wrong password could lock the lookup account.
    if (result.bind_refused)
      return DirectoryFinding(result.directory, std::min(interval, kSyncRetryMax));
    if (!result.directory.ok()) return DirectoryFinding(result.directory, retry);
    return {result.store, result.store.ok() ? interval : retry};
  }

  client::Client& client;
  WatchedRecord<Settings> settings;
  WatchedRecord<Mappings> mappings;
  LoginGate gate;
  std::atomic<bool> failing = false;      // then the job runs again soon
  std::atomic<bool> unreachable = false;  // for the latest login or sync
  std::atomic<bool> synced = false;       // the latest run is over and has succeeded
  bool started = false;
  std::pair<config::Values, std::string> seen;  // by OnSettings
  client::Cancellation stop;
  PeriodicJob job;
};

Directory::Directory(client::Client& client) : state_(std::make_unique<State>(client)) {}

Directory::~Directory() {
  Stop();
  state_->job.Stop();
}

void Directory::Stop() { state_->stop.Cancel(); }

client::Client& Directory::client() { return state_->client; }

absl::StatusOr<std::shared_ptr<const Settings>> Directory::FindSettings() {
  return state_->settings.Find(state_->client, config::kRecordKey, LoadSettings);
}

absl::StatusOr<std::shared_ptr<const Mappings>> Directory::FindMappings() {
  return state_->mappings.Find(state_->client, kMappingsKey, LoadMappings);
}

void Directory::Forget() {
  state_->settings.Forget();
  state_->mappings.Forget();
}

void Directory::OnSettings(const config::Settings& settings, const std::string& authorities) {
  Forget();
  if (!state_->started && !settings.contains(kEntry)) return;
  const std::pair seen(settings.contains(kEntry) ? settings.at(kEntry) : config::Values(),
                       authorities);
  // The job may have run before this node declared its variables.
  if (std::exchange(state_->seen, seen) != seen || !state_->synced) state_->job.Wake();
  if (!config::IsInUse(settings, kEntry) || std::exchange(state_->started, true)) return;
  state_->job.Start(
      {.name = "ldap_sync",
       .interval = kSyncRetryMax,
       .remedy =
           "restore the directory or correct its settings; no access key is removed meanwhile"},
      [this] {
        state_->synced = false;
        return state_->RunSync(FindSettings());
      });
}

absl::StatusOr<Person> Directory::Authenticate(const std::string& name, const std::string& password,
                                               absl::string_view peer) {
  const auto found = FindSettings();
  if (absl::IsInvalidArgument(found.status())) return DirectoryUnavailable();
  RETURN_IF_ERROR(found.status());
  if (*found == nullptr) return MakeError(kInvalidRequest, "the store has no LDAP directory");
  const Settings& settings = **found;
  if (name.empty() || !client::IsOneLine(name, kLoginNameBytesMax) || password.empty() ||
      password.find('\0') != std::string::npos)
    return WrongLogin();
  RETURN_IF_ERROR(state_->gate.Enter(
      peer, name, state_->unreachable ? absl::ZeroDuration() : settings.timeout));
  const auto person = VerifyLogin(state_->client, settings, name, password, state_->stop);
  state_->gate.Leave(peer, name, /*refused=*/person.ok() && !person->has_value());
  state_->unreachable = absl::IsUnavailable(person.status());
  if (person.ok()) return person->has_value() ? absl::StatusOr<Person>(**person) : WrongLogin();
  if (!state_->failing.exchange(true)) {
    LogWarning("ldap.login_failed", {{"error", person.status().message()}});
    state_->job.Wake();
  }
  return DirectoryUnavailable();
}

}  // namespace ballast::s3::ldap
