// Makes the bytes from 8192 to 12287 of the file UNREADABLE fail with EIO, like a bad sector.

#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t pread64(int fd, void *out, size_t count, off64_t at) {
  const char *unreadable = getenv("UNREADABLE");
  char link[32], path[4096] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  if (unreadable && at < 12288 && at + count > 8192 && readlink(link, path, sizeof path - 1) > 0 &&
      strcmp(path, unreadable) == 0) {
    errno = EIO;
    return -1;
  }
  return syscall(SYS_pread64, fd, out, count, at);
}

ssize_t pread(int fd, void *out, size_t count, off_t at) { return pread64(fd, out, count, at); }
