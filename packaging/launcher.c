// SPDX-License-Identifier: Apache-2.0
// bin/NAME of the tarball and the .deb: a static program that replaces itself with the program of
// the same name, run by the bundled loader with the bundled libraries. make_bundle.sh describes the
// layout. It is not a script because the machine may have no shell.
#define _GNU_SOURCE

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

enum { kLoaderArguments = 4, kCannotRun = 127 };

static _Noreturn void Fail(const char* what, const char* path) {
  dprintf(STDERR_FILENO, "%s: cannot %s %s: %s\n", program_invocation_short_name, what, path,
          strerror(errno));
  exit(kCannotRun);
}

static char* OwnPath(void) {
  char* path = realpath("/proc/self/exe", NULL);
  // NOLINTNEXTLINE(performance-no-int-to-ptr)
  if (path == NULL) path = realpath((const char*)getauxval(AT_EXECFN), NULL);
  if (path == NULL) Fail("find", "its own file");
  return path;
}

static char* InBundle(const char* prefix, const char* directory, const char* name) {
  char* path = NULL;
  if (asprintf(&path, "%s/lib/ballast/%s/%s", prefix, directory, name) < 0) Fail("run", name);
  return path;
}

int main(int argc, char** argv) {
  char* const prefix = OwnPath();
  char* const name = strrchr(prefix, '/');
  *name = '\0';
  char* const bin = strrchr(prefix, '/');
  if (bin != NULL) *bin = '\0';

  // The kernel names a process after the path that it executes, so the loader has a link per name.
  const char* const loader = InBundle(prefix, "loader", name + 1);
  char** const arguments = calloc(kLoaderArguments + argc + 1, sizeof(char*));
  if (arguments == NULL) Fail("run", loader);
  arguments[0] = argc > 0 ? argv[0] : name + 1;
  arguments[1] = "--library-path";  // replaces LD_LIBRARY_PATH
  arguments[2] = "$ORIGIN/..";      // unlike the prefix, this never has a colon
  arguments[3] = InBundle(prefix, "programs", name + 1);
  for (int i = 1; i < argc; ++i) arguments[kLoaderArguments + i - 1] = argv[i];

  // The machine's configuration is for its own OpenSSL, and may require that version's providers.
  // ResetInheritedState() keeps only this value.
  setenv("OPENSSL_CONF", "/dev/null", /*replace=*/1);
  // libldap and librdkafka would load the machine's SASL plugins, which need its C library.
  setenv("SASL_PATH", "/dev/null", /*replace=*/1);
  execv(loader, arguments);
  Fail("run", loader);
}
