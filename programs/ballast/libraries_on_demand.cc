// SPDX-License-Identifier: Apache-2.0
// Loads libcurl, libldap and librdkafka at their first use. With their dependencies they would take over a
// third of the start of `ballast`, whose most frequent subcommands never call them. A function that is
// missing here only makes the program load its library at the start.

#include <dlfcn.h>
#include <lber.h>
#include <ldap.h>
#include <librdkafka/rdkafka.h>
#include <openldap.h>

#include <cstdarg>

#include "catalog/protocol/curl_handles.h"
#include "common/base/check.h"

namespace {

using ballast::s3::CurlNumber;

constexpr char kCurl[] = "libcurl.so.4";
constexpr char kKafka[] = "librdkafka.so.1";
constexpr char kLdap[] = BALLAST_LDAP_SONAME;

void* FindInLibrary(const char* library, const char* name) {
  void* const handle = dlopen(library, RTLD_LAZY);
  CHECK(handle != nullptr) << "cannot load " << library << "; install it";
  void* const function = dlsym(handle, name);
  CHECK(function != nullptr) << library << " lacks " << name;
  return function;
}

template <const char* Library, auto Function>
auto Real(const char* name) {
  static const auto kReal = reinterpret_cast<decltype(Function)>(FindInLibrary(Library, name));
  return kReal;
}

// An option's number determines the type of its value.
template <typename Function, typename Option>
auto SetCurlOption(Function function, void* handle, Option option, va_list values) {
  const int type = option - option % CURLOPTTYPE_OBJECTPOINT;
  if (type == CURLOPTTYPE_LONG) return function(handle, option, va_arg(values, CurlNumber));
  if (type == CURLOPTTYPE_OFF_T) return function(handle, option, va_arg(values, curl_off_t));
  return function(handle, option, va_arg(values, void*));
}

}  // namespace

// Defines the function as an indirect one, so that its parameters, which differ between versions of a
// library, need not be repeated.
#define ON_DEMAND(library, name)                                                       \
  extern "C" decltype(&name) Resolve_##name() {                                        \
    return [](auto... arguments) { return Real<library, name>(#name)(arguments...); }; \
  }                                                                                    \
  extern "C" decltype(name) name __attribute__((ifunc("Resolve_" #name)))

ON_DEMAND(kCurl, curl_easy_cleanup);
ON_DEMAND(kCurl, curl_easy_init);
ON_DEMAND(kCurl, curl_easy_pause);
ON_DEMAND(kCurl, curl_easy_recv);
ON_DEMAND(kCurl, curl_easy_send);
ON_DEMAND(kCurl, curl_easy_strerror);
ON_DEMAND(kCurl, curl_free);
ON_DEMAND(kCurl, curl_global_init);
ON_DEMAND(kCurl, curl_multi_add_handle);
ON_DEMAND(kCurl, curl_multi_cleanup);
ON_DEMAND(kCurl, curl_multi_info_read);
ON_DEMAND(kCurl, curl_multi_init);
ON_DEMAND(kCurl, curl_multi_perform);
ON_DEMAND(kCurl, curl_multi_poll);
ON_DEMAND(kCurl, curl_multi_remove_handle);
ON_DEMAND(kCurl, curl_multi_wakeup);
ON_DEMAND(kCurl, curl_slist_append);
ON_DEMAND(kCurl, curl_slist_free_all);
ON_DEMAND(kCurl, curl_url);
ON_DEMAND(kCurl, curl_url_cleanup);
ON_DEMAND(kCurl, curl_url_get);
ON_DEMAND(kCurl, curl_url_set);

ON_DEMAND(kLdap, ber_sockbuf_add_io);
ON_DEMAND(kLdap, ber_sockbuf_ctrl);
ON_DEMAND(kLdap, ldap_err2string);
ON_DEMAND(kLdap, ldap_extended_operation_s);
ON_DEMAND(kLdap, ldap_first_entry);
ON_DEMAND(kLdap, ldap_get_dn);
ON_DEMAND(kLdap, ldap_get_option);
ON_DEMAND(kLdap, ldap_get_values_len);
ON_DEMAND(kLdap, ldap_init_fd);
ON_DEMAND(kLdap, ldap_memfree);
ON_DEMAND(kLdap, ldap_msgfree);
ON_DEMAND(kLdap, ldap_next_entry);
ON_DEMAND(kLdap, ldap_sasl_bind_s);
ON_DEMAND(kLdap, ldap_search_ext_s);
ON_DEMAND(kLdap, ldap_set_option);
ON_DEMAND(kLdap, ldap_unbind_ext);
ON_DEMAND(kLdap, ldap_value_free_len);

ON_DEMAND(kKafka, rd_kafka_conf_destroy);
ON_DEMAND(kKafka, rd_kafka_conf_new);
ON_DEMAND(kKafka, rd_kafka_conf_set);
ON_DEMAND(kKafka, rd_kafka_conf_set_closesocket_cb);
ON_DEMAND(kKafka, rd_kafka_conf_set_dr_msg_cb);
ON_DEMAND(kKafka, rd_kafka_conf_set_error_cb);
ON_DEMAND(kKafka, rd_kafka_conf_set_log_cb);
ON_DEMAND(kKafka, rd_kafka_conf_set_opaque);
ON_DEMAND(kKafka, rd_kafka_conf_set_socket_cb);
ON_DEMAND(kKafka, rd_kafka_destroy);
ON_DEMAND(kKafka, rd_kafka_err2str);
ON_DEMAND(kKafka, rd_kafka_flush);
ON_DEMAND(kKafka, rd_kafka_last_error);
ON_DEMAND(kKafka, rd_kafka_metadata);
ON_DEMAND(kKafka, rd_kafka_metadata_destroy);
ON_DEMAND(kKafka, rd_kafka_new);
ON_DEMAND(kKafka, rd_kafka_offsets_for_times);
ON_DEMAND(kKafka, rd_kafka_poll);
ON_DEMAND(kKafka, rd_kafka_produce);
ON_DEMAND(kKafka, rd_kafka_purge);
ON_DEMAND(kKafka, rd_kafka_topic_destroy);
ON_DEMAND(kKafka, rd_kafka_topic_new);
ON_DEMAND(kKafka, rd_kafka_topic_partition_list_add);
ON_DEMAND(kKafka, rd_kafka_topic_partition_list_destroy);
ON_DEMAND(kKafka, rd_kafka_topic_partition_list_new);

// These take an int, because va_start is undefined after an enumeration.
CURLcode GetEasyInfo(CURL* curl, int info, ...) asm("curl_easy_getinfo");
CURLcode SetEasyOption(CURL* curl, int option, ...) asm("curl_easy_setopt");
CURLMcode SetMultiOption(CURLM* multi_handle, int option, ...) asm("curl_multi_setopt");

CURLcode GetEasyInfo(CURL* curl, int info, ...) {
  va_list values;
  va_start(values, info);
  const auto code = Real<kCurl, curl_easy_getinfo>("curl_easy_getinfo")(
      curl, static_cast<CURLINFO>(info), va_arg(values, void*));
  va_end(values);
  return code;
}

CURLcode SetEasyOption(CURL* curl, int option, ...) {
  va_list values;
  va_start(values, option);
  const auto code = SetCurlOption(Real<kCurl, curl_easy_setopt>("curl_easy_setopt"), curl,
                                  static_cast<CURLoption>(option), values);
  va_end(values);
  return code;
}

CURLMcode SetMultiOption(CURLM* multi_handle, int option, ...) {
  va_list values;
  va_start(values, option);
  const auto code = SetCurlOption(Real<kCurl, curl_multi_setopt>("curl_multi_setopt"), multi_handle,
                                  static_cast<CURLMoption>(option), values);
  va_end(values);
  return code;
}
