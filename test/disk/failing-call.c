// Makes calls that open or read a file fail. The variable FAULT, which the process may change, holds a part of the path,
// the number of calls that still succeed, the number that then fail, and the errno. The first failure creates the link FAILED.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#undef fread_unlocked

static int fails(const char *path) {
  static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
  static char current[256];
  static int calls;
  const char *fault = getenv("FAULT");
  char part[128];
  int skipped, count, code;
  if (!fault || sscanf(fault, "%127s %d %d %d", part, &skipped, &count, &code) != 4 || !strstr(path, part)) return 0;
  pthread_mutex_lock(&mutex);
  if (strcmp(current, fault) != 0) calls = 0;
  snprintf(current, sizeof current, "%s", fault);
  int number = calls++;
  pthread_mutex_unlock(&mutex);
  if (number < skipped || number >= skipped + count) return 0;
  if (getenv("FAILED")) symlink(".", getenv("FAILED"));
  errno = code;
  return 1;
}

static int fails_on(int fd) {
  char link[32], path[4096] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  return readlink(link, path, sizeof path - 1) > 0 && fails(path);
}

#define WRAP(type, name, parameters, arguments, condition, failure) \
  type name parameters { return (condition) ? failure : ((type(*) parameters)dlsym(RTLD_NEXT, #name))arguments; }

WRAP(ssize_t, pread, (int fd, void *out, size_t count, off_t at), (fd, out, count, at), fails_on(fd), -1)
WRAP(ssize_t, pread64, (int fd, void *out, size_t count, off64_t at), (fd, out, count, at), fails_on(fd), -1)
WRAP(int, open, (const char *path, int flags, int mode), (path, flags, mode), fails(path), -1)
WRAP(int, open64, (const char *path, int flags, int mode), (path, flags, mode), fails(path), -1)
WRAP(int, access, (const char *path, int mode), (path, mode), fails(path), -1)
WRAP(FILE *, fopen, (const char *path, const char *mode), (path, mode), fails(path), NULL)
WRAP(FILE *, fopen64, (const char *path, const char *mode), (path, mode), fails(path), NULL)
WRAP(size_t, fread_unlocked, (void *out, size_t size, size_t count, FILE *file), (out, size, count, file), fails_on(fileno(file)), 0)
