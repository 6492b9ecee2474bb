// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/ldap/directory.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/synchronization/mutex.h"
#include "catalog/config/stored_config.h"
#include "catalog/protocol/errors.h"
#include "catalog/records/records.h"
#include "client/master/cache_age.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/periodic_job.h"
#include "common/env/steady_condition.h"
#include "common/types/error.h"
#include "protos/findings.pb.h"
#include "s3/auth/login_limiter.h"

namespace ballast::s3::ldap {
namespace {

// Limits the logins that wait for the directory, and the failed ones of each address. The tighter
// limit is for each name at an address, so that an application with an old password does not lock out
// its neighbors. Thread-safe.
class LoginGate {
 public:
  static constexpr int kRunningMax = 8;
  static constexpr int kWaitingMax = 64;
  static constexpr int kAddressBurst = 50;

  // Waits up to `timeout` for its turn. SlowDown; ServiceUnavailable.
  absl::Status Enter(absl::string_view peer, const std::string& name, absl::Duration timeout);
  // After a successful Enter. Only a refused login stays counted.
  void Leave(absl::string_view peer, const std::string& name, bool refused);

 private:
  // Running logins count as failed.
  static_assert(kRunningMax < LoginLimiter::kBurst);

  absl::Mutex mu_;
  SteadyCondition left_;
  int running_ ABSL_GUARDED_BY(mu_) = 0;
  int waiting_ ABSL_GUARDED_BY(mu_) = 0;
  LoginLimiter addresses_ ABSL_GUARDED_BY(mu_) = LoginLimiter(kAddressBurst, absl::Seconds(6));
  LoginLimiter names_ ABSL_GUARDED_BY(mu_);
};

absl::Status LoginGate::Enter(absl::string_view peer, const std::string& name,
                              absl::Duration timeout) {
  const absl::MutexLock lock(&mu_);
  if (++waiting_ > kWaitingMax) timeout = absl::ZeroDuration();
  const bool has_turn = left_.WaitFor(
      mu_, timeout, [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return running_ < kRunningMax; });
  --waiting_;
  if (!has_turn)
    return MakeError(kServiceUnavailable, "too many logins are waiting for the LDAP directory");
  const SteadyTime now = RealClock().SteadyNow();
  absl::Duration wait = addresses_.Attempt(peer, now);
  if (wait == absl::ZeroDuration()) {
    wait = names_.Attempt(peer, now, Fold(absl::StripAsciiWhitespace(name)));
    if (wait > absl::ZeroDuration()) addresses_.Refund(peer);
  }
  if (wait > absl::ZeroDuration()) {
    return MakeError(kSlowDown, absl::StrCat("too many failed logins; try again in ",
                                             absl::ToInt64Seconds(wait) + 1, " seconds"));
  }
  ++running_;
  return absl::OkStatus();
}

void LoginGate::Leave(absl::string_view peer, const std::string& name, bool refused) {
  const absl::MutexLock lock(&mu_);
  if (!refused) {
    addresses_.Refund(peer);
    names_.Refund(peer, Fold(absl::StripAsciiWhitespace(name)));
  }
  --running_;
  left_.NotifyAll();
}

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

namespace {

constexpr int kRebuildSampleUsers = 20;

// If most users seem to be namesakes, their entries have more likely been created again.
absl::Status CheckNotRebuilt(Lookup& lookup, const std::vector<client::User>& users) {
  int same = 0;
  int replaced = 0;
  for (const client::User& user : users) {
    if (same + replaced == kRebuildSampleUsers) break;
    if (user.disabled) continue;
    const Person known = PersonOf(user);
    const auto found = lookup.FindUserByDn(known.dn, known.username);
    if (absl::IsUnavailable(found.status())) return found.status();
    if (found.ok() && found->has_value()) ++(IsSamePerson(user, **found) ? same : replaced);
  }
  if (replaced < 2 || replaced <= same) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "most users have entries with new ids; if the directory was rebuilt, set accept_new_ids=on, "
      "and otherwise remove the suspended users");
}

// If the directory shows nobody, wrong settings are more likely than that all users have left. A
// single one may have been its last.
absl::Status KeepPlausibleAbsences(Lookup& lookup, std::vector<const client::User*>& absent) {
  absl::Status status = lookup.CheckAnyUser();
  if (status.ok()) return status;
  std::erase_if(absent, [](const client::User* user) { return SuspendedSince(*user) != 0; });
  if (absent.size() > 1 || !lookup.CheckBases().ok()) absent.clear();
  return status;
}

}  // namespace

SyncResult SyncAccounts(client::Client& client, const Settings& settings,
                        client::Cancellation& cancel, absl::FunctionRef<void()> note_progress) {
  const auto opened = Lookup::Open(settings, &cancel);
  if (!opened.ok())
    return {.directory = opened.status(), .bind_refused = !absl::IsUnavailable(opened.status())};
  Lookup& lookup = **opened;
  Accounts accounts(client);
  const auto users = accounts.List();
  if (!users.ok()) return {.store = users.status()};
  SyncResult result{.directory = lookup.CheckBases()};
  const auto follow = [&](const client::User& user, const std::optional<Person>& found) {
    if (cancel.cancelled()) return;
    const absl::Status status = accounts.Follow(user, found, RealClock().WallNow());
    if (ReasonOf(status) != v1::REASON_GENERATION_MISMATCH) result.store.Update(status);
    note_progress();
  };
  std::vector<const client::User*> absent;
  bool any_found = false;
  bool any_replaced = false;
  for (const client::User& user : *users) {
    const Person known = PersonOf(user);
    const auto found = lookup.FindUserByDn(known.dn, known.username);
    result.directory.Update(found.status());
    // Users must not keep their rights by joining more groups than the server lists.
    if (!found.ok() && !absl::IsResourceExhausted(found.status())) continue;
    const bool exists = found.ok() && found->has_value();
    any_found |= exists;
    if (exists && IsSamePerson(user, **found)) {
      follow(user, *found);
    } else {
      any_replaced |= exists;
      absent.push_back(&user);
    }
  }
  if (any_replaced) result.directory.Update(CheckNotRebuilt(lookup, *users));
  if (!any_found) result.directory.Update(KeepPlausibleAbsences(lookup, absent));
  for (const client::User* user : absent) {
    // Nothing is removed while the settings are in doubt.
    if (result.directory.ok() || SuspendedSince(*user) == 0) follow(*user, std::nullopt);
  }
  if (result.directory.ok()) result.directory = lookup.CheckGroupFilter().status();
  if (result.directory.ok()) result.directory = lookup.CheckAccountStates();
  return result;
}

absl::Status CheckReplacement(client::Client& client, Lookup& lookup, const Person& found) {
  const absl::StatusOr<client::User> user = client::Users(client).Find(AccountOf(found.dn));
  if (absl::IsNotFound(user.status())) return absl::OkStatus();
  if (!user.ok() || IsSamePerson(*user, found)) return user.status();
  ASSIGN_OR_RETURN(const std::vector<client::User> users, Accounts(client).List());
  return CheckNotRebuilt(lookup, users);
}

}  // namespace ballast::s3::ldap
