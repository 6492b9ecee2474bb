// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/connection/endpoint_settings.h"

#include <arpa/inet.h>
#include <unistd.h>

#include <utility>
#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "common/cli/text_file.h"
#include "common/types/node_addresses.h"

namespace ballast::client {
namespace {

using ProfileSettings = std::map<std::string, std::string>;

std::string FirstNonEmpty(std::initializer_list<std::string> texts) {
  for (const std::string& text : texts) {
    if (!text.empty()) return text;
  }
  return "";
}

// The file of credentials overrides that of the configuration.
absl::StatusOr<ProfileSettings> ReadProfile(const std::string& name, bool required,
                                            const Variables& variables) {
  const std::string home = variables("HOME");
  const std::string credentials =
      FirstNonEmpty({variables("AWS_SHARED_CREDENTIALS_FILE"), home + "/.aws/credentials"});
  const std::string config = FirstNonEmpty({variables("AWS_CONFIG_FILE"), home + "/.aws/config"});
  std::optional<ProfileSettings> all;
  for (const std::string& path : {credentials, config}) {
    if (::access(path.c_str(), F_OK) != 0) continue;
    const absl::StatusOr<std::string> text = cli::ReadTextFile(path);
    if (!text.ok())
      return absl::InvalidArgumentError(absl::StrCat(path, ": ", text.status().message()));
    if (std::optional<ProfileSettings> found = ParseProfile(*text, name))
      (all.has_value() ? *all : all.emplace()).merge(*found);
  }
  if (!all.has_value() && required) {
    return absl::InvalidArgumentError(
        absl::StrCat("there is no profile '", name, "' in ", config, " or ", credentials));
  }
  return all.value_or(ProfileSettings());
}

}  // namespace

std::optional<ProfileSettings> ParseProfile(absl::string_view text, const std::string& profile) {
  std::optional<ProfileSettings> settings;
  bool inside = false;
  std::string parent;  // a name without a value, to which the indented lines below it belong
  for (const absl::string_view raw : absl::StrSplit(text, '\n')) {
    absl::string_view line = absl::StripAsciiWhitespace(raw);
    if (line.empty() || line.front() == '#' || line.front() == ';') continue;
    if (absl::ConsumePrefix(&line, "[")) {
      const absl::string_view section = absl::StripAsciiWhitespace(line.substr(0, line.find(']')));
      inside = absl::StripAsciiWhitespace(absl::StripPrefix(section, "profile ")) == profile;
      if (inside && !settings.has_value()) settings.emplace();
      parent.clear();
    } else if (inside) {
      const std::pair<absl::string_view, absl::string_view> parts =
          absl::StrSplit(line, absl::MaxSplits('=', 1));
      const std::string name = absl::AsciiStrToLower(absl::StripAsciiWhitespace(parts.first));
      const absl::string_view value = absl::StripAsciiWhitespace(parts.second);
      if (!absl::ascii_isblank(raw.front())) parent = value.empty() ? name : "";
      if (!value.empty() && (parent.empty() || parent == "s3"))
        (*settings)[name] = std::string(value);
    }
  }
  return settings;
}

bool IsLoopbackUrl(absl::string_view url) {
  url = absl::StripSuffix(url.substr(url.find("://") + 3), "/");
  if (!absl::EndsWith(url, "]")) url = HostOfAddress(url);
  in_addr address = {};
  const bool is_ipv4 = ::inet_pton(AF_INET, std::string(url).c_str(), &address) == 1;
  return is_ipv4 ? absl::StartsWith(url, "127.") : url == "localhost" || url == "[::1]";
}

absl::StatusOr<s3::importer::StoreOptions> FindEndpoint(const CliOptions& options,
                                                        const Variables& variables) {
  const bool named = !options.profile.empty();
  const std::string name = FirstNonEmpty({options.profile, variables("AWS_PROFILE"), "default"});
  ASSIGN_OR_RETURN(ProfileSettings profile, ReadProfile(name, name != "default", variables));
  const auto choose = [&](const std::string& of_variables, const char* setting) {
    return named ? FirstNonEmpty({profile[setting], of_variables})
                 : FirstNonEmpty({of_variables, profile[setting]});
  };
  s3::importer::StoreOptions store;
  store.name = "endpoint";
  store.url = FirstNonEmpty(
      {options.endpoint,
       choose(FirstNonEmpty({variables("AWS_ENDPOINT_URL_S3"), variables("AWS_ENDPOINT_URL")}),
              "endpoint_url")});
  store.region = FirstNonEmpty(
      {choose(FirstNonEmpty({variables("AWS_REGION"), variables("AWS_DEFAULT_REGION")}), "region"),
       store.region});
  store.ca_file =
      FirstNonEmpty({options.endpoint_ca, choose(variables("AWS_CA_BUNDLE"), "ca_bundle")});
  if (absl::StartsWith(store.ca_file, "~/")) store.ca_file.replace(0, 1, variables("HOME"));
  if (!store.ca_file.empty() && absl::StartsWith(store.url, "https://") &&
      ::access(store.ca_file.c_str(), R_OK) != 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("cannot read the certificate authority ", store.ca_file));
  }
  // The parts of a key never come from two places.
  const bool of_profile = named || variables("AWS_ACCESS_KEY_ID").empty();
  store.key_id = of_profile ? profile["aws_access_key_id"] : variables("AWS_ACCESS_KEY_ID");
  store.secret = of_profile ? profile["aws_secret_access_key"] : variables("AWS_SECRET_ACCESS_KEY");
  store.session_token = of_profile ? profile["aws_session_token"] : variables("AWS_SESSION_TOKEN");
  if (store.url.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("the profile '", name, "' has no endpoint_url; add one, or give --endpoint"));
  }
  RETURN_IF_ERROR(s3::importer::CheckStoreUrl("the endpoint", store.url));
  store.use_proxy = !IsLoopbackUrl(store.url);
  if (store.key_id.empty() || store.secret.empty()) {
    return absl::InvalidArgumentError(
        named ? absl::StrCat("the profile '", name,
                             "' needs aws_access_key_id and aws_secret_access_key")
              : "the endpoint needs an access key: set AWS_ACCESS_KEY_ID and "
                "AWS_SECRET_ACCESS_KEY, or give --profile");
  }
  return store;
}

}  // namespace ballast::client
