// SPDX-License-Identifier: Apache-2.0
// Loads libcurl at its first use. With its dependencies it would take a third of the start of `ballast`,
// whose most frequent subcommands never call it. A function that is missing here only makes the program
// load the library at its start.

#include <dlfcn.h>

#include <cstdarg>
#include <type_traits>

#include "common/base/check.h"
#include "gateway/s3/http/curl_handles.h"

namespace {

using ballast::s3::CurlNumber;
// Newer versions take it as const.
using UrlToRead = std::conditional_t<
    std::is_invocable_v<decltype(curl_url_get), const CURLU*, CURLUPart, char**, unsigned>,
    const CURLU, CURLU>;

void* FindInCurl(const char* name) {
  static void* const kLibrary = dlopen("libcurl.so.4", RTLD_LAZY);
  CHECK(kLibrary != nullptr) << "cannot load libcurl.so.4; install libcurl";
  void* const function = dlsym(kLibrary, name);
  CHECK(function != nullptr) << "libcurl.so.4 lacks " << name;
  return function;
}

template <auto Function>
auto Real(const char* name) {
  static const auto kReal = reinterpret_cast<decltype(Function)>(FindInCurl(name));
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

void curl_easy_cleanup(CURL* curl) { return Real<curl_easy_cleanup>(__func__)(curl); }
CURL* curl_easy_init() { return Real<curl_easy_init>(__func__)(); }
CURLcode curl_easy_pause(CURL* handle, int bitmask) {
  return Real<curl_easy_pause>(__func__)(handle, bitmask);
}
const char* curl_easy_strerror(CURLcode code) { return Real<curl_easy_strerror>(__func__)(code); }
void curl_free(void* p) { return Real<curl_free>(__func__)(p); }
CURLcode curl_global_init(CurlNumber flags) { return Real<curl_global_init>(__func__)(flags); }
CURLMcode curl_multi_add_handle(CURLM* multi_handle, CURL* curl_handle) {
  return Real<curl_multi_add_handle>(__func__)(multi_handle, curl_handle);
}
CURLMcode curl_multi_cleanup(CURLM* multi_handle) {
  return Real<curl_multi_cleanup>(__func__)(multi_handle);
}
CURLMsg* curl_multi_info_read(CURLM* multi_handle, int* msgs_in_queue) {
  return Real<curl_multi_info_read>(__func__)(multi_handle, msgs_in_queue);
}
CURLM* curl_multi_init() { return Real<curl_multi_init>(__func__)(); }
CURLMcode curl_multi_perform(CURLM* multi_handle, int* running_handles) {
  return Real<curl_multi_perform>(__func__)(multi_handle, running_handles);
}
CURLMcode curl_multi_poll(CURLM* multi_handle, curl_waitfd* extra_fds, unsigned extra_nfds,
                          int timeout_ms, int* ret) {
  return Real<curl_multi_poll>(__func__)(multi_handle, extra_fds, extra_nfds, timeout_ms, ret);
}
CURLMcode curl_multi_remove_handle(CURLM* multi_handle, CURL* curl_handle) {
  return Real<curl_multi_remove_handle>(__func__)(multi_handle, curl_handle);
}
CURLMcode curl_multi_wakeup(CURLM* multi_handle) {
  return Real<curl_multi_wakeup>(__func__)(multi_handle);
}
curl_slist* curl_slist_append(curl_slist* list, const char* data) {
  return Real<curl_slist_append>(__func__)(list, data);
}
void curl_slist_free_all(curl_slist* list) { return Real<curl_slist_free_all>(__func__)(list); }
CURLU* curl_url() { return Real<curl_url>(__func__)(); }
void curl_url_cleanup(CURLU* handle) { return Real<curl_url_cleanup>(__func__)(handle); }
CURLUcode curl_url_get(UrlToRead* handle, CURLUPart what, char** part, unsigned flags) {
  return Real<curl_url_get>(__func__)(handle, what, part, flags);
}
CURLUcode curl_url_set(CURLU* handle, CURLUPart what, const char* part, unsigned flags) {
  return Real<curl_url_set>(__func__)(handle, what, part, flags);
}

// These take an int, because va_start is undefined after an enumeration.
CURLcode GetEasyInfo(CURL* curl, int info, ...) asm("curl_easy_getinfo");
CURLcode SetEasyOption(CURL* curl, int option, ...) asm("curl_easy_setopt");
CURLMcode SetMultiOption(CURLM* multi_handle, int option, ...) asm("curl_multi_setopt");

CURLcode GetEasyInfo(CURL* curl, int info, ...) {
  va_list values;
  va_start(values, info);
  const auto code = Real<curl_easy_getinfo>("curl_easy_getinfo")(curl, static_cast<CURLINFO>(info),
                                                                 va_arg(values, void*));
  va_end(values);
  return code;
}

CURLcode SetEasyOption(CURL* curl, int option, ...) {
  va_list values;
  va_start(values, option);
  const auto code = SetCurlOption(Real<curl_easy_setopt>("curl_easy_setopt"), curl,
                                  static_cast<CURLoption>(option), values);
  va_end(values);
  return code;
}

CURLMcode SetMultiOption(CURLM* multi_handle, int option, ...) {
  va_list values;
  va_start(values, option);
  const auto code = SetCurlOption(Real<curl_multi_setopt>("curl_multi_setopt"), multi_handle,
                                  static_cast<CURLMoption>(option), values);
  va_end(values);
  return code;
}
