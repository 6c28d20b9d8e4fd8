/*
 * Loaded into a server with LD_PRELOAD. Tracks the synced length of each file under JEPSEN_DISK_DIR, and can
 * delay syncs, fail syncs, fail writes as on a full disk, or fail single calls (failed-calls.h). The table and the
 * settings are in a shared file mapping, so they survive kill -9 and another process can change the settings.
 *
 * For in-place overwrites, the old bytes are kept in a second mapped file until the overwrite is synced.
 *
 * For block files (in a folder named "segments"), creations and removals are tracked too, as entries of the folder
 * JEPSEN_DISK_STATE.names, until their folder is synced: c.FOLDER.NAME is empty, and u.FOLDER.NAME is a hard link to the
 * removed file. FOLDER is an inode number.
 *
 * Files are identified by inode number, so renames need no tracking. A synced length is reset before open
 * returns and recorded only after a sync succeeds, so unsynced bytes never count as synced, whenever the
 * process dies.
 */
#define _GNU_SOURCE
/* Some compilers set this by default, and the headers then define the read functions themselves. */
#undef _FORTIFY_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "failed-calls.h"

#define SLOTS (1u << 16)
#define UNDO_BYTES (64u << 20)
#define FDS 65536
/* The buffer of a stream. A write that fits into it makes no system call. */
#define STREAM_BYTES 4096

/* The layout must match shim-state.ts. */
struct slot {
  uint64_t inode;
  uint64_t synced;
};
struct state {
  uint32_t sync_delay_ms;
  uint32_t fail_syncs;
  uint32_t full;
  uint32_t loaded;
  /* Number of injected sync failures, across restarts. */
  uint32_t failed_syncs;
  /* If non-zero, kill the process when the next log of the LevelDB named "state" has this many records. */
  uint32_t cut_after;
  struct rule rules[CALLS][KINDS];
  struct slot slots[SLOTS];
};

/* Header of an overwritten range. The old bytes follow, and then the next record at a multiple of 8. */
struct undo {
  uint64_t inode;
  uint64_t at;
  uint32_t length;
  /* 1 until the overwrite is synced. */
  uint32_t pending;
};
struct undos {
  /* Offset in `bytes` for the next record. */
  uint64_t end;
  unsigned char bytes[UNDO_BYTES - 8];
};

static struct state *state;
static struct undos *undos;
static char undos_taken;
static const char *folder;
static size_t folder_length;
static char names[PATH_MAX / 2];
/* Per descriptor, the inode of its file if that is under the tracked directory, and otherwise 0. */
static volatile uint64_t ours[FDS];
static volatile unsigned char kinds[FDS];
/* The newest log of the applied state; a process creates its first log when it opens the database. */
static FILE *state_log;
static uint32_t state_logs;
static uint32_t state_records;
/* Type of the record fragment being written: 1 is a full record, 4 is the last fragment. */
static char part_type;

/* The C library's headers define these as macros. */
#undef fread_unlocked
#undef fwrite_unlocked

/* The C library's function that this library overrides under the same name. */
#define REAL(name)                                         \
  ({                                                       \
    static __typeof__(&name) real;                         \
    if (real == NULL) real = dlsym(RTLD_NEXT, #name);      \
    real;                                                  \
  })

static void give_up(const char *why) {
  static const char prefix[] = "disk shim: ";
  if (REAL(write)(2, prefix, sizeof prefix - 1) >= 0) REAL(write)(2, why, strlen(why));
  _exit(70);
}

static void *map(const char *path, size_t length) {
  int fd = REAL(open)(path, O_RDWR | O_CLOEXEC);
  if (fd < 0) give_up("the state file can not be opened\n");
  void *mapped = mmap(NULL, length, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  REAL(close)(fd);
  if (mapped == MAP_FAILED) give_up("the state file can not be mapped\n");
  return mapped;
}

__attribute__((constructor)) static void load(void) {
  const char *path = getenv("JEPSEN_DISK_STATE");
  folder = getenv("JEPSEN_DISK_DIR");
  if (path == NULL || folder == NULL) return;
  folder_length = strlen(folder);
  char undo_path[PATH_MAX];
  snprintf(undo_path, sizeof undo_path, "%s.undo", path);
  snprintf(names, sizeof names, "%s.names", path);
  undos = map(undo_path, sizeof *undos);
  state = map(path, sizeof *state);
  __atomic_store_n(&state->loaded, 1, __ATOMIC_SEQ_CST);
}

/* libuv closes files with a raw system call, so the descriptor may since have become a socket's. */
static int is_ours(int fd) {
  if (state == NULL || fd < 0 || fd >= FDS || ours[fd] == 0) return 0;
  struct stat info;
  return fstat(fd, &info) == 0 && info.st_ino == ours[fd] && (S_ISREG(info.st_mode) || S_ISDIR(info.st_mode));
}

static int fails(enum call call, int fd) { return is_ours(fd) && breaks(&state->rules[call][kinds[fd]]); }

/* The C library's own writes cannot be overridden. When one of them fails, it drops the stream's buffer. */
static int fails_to_flush(FILE *file) {
  if (!fails(CALL_WRITE, fileno(file))) return 0;
  __fpurge(file);
  return 1;
}

/* The slot of an inode. A new slot has a synced length of 0. */
static struct slot *slot_of(uint64_t inode) {
  uint32_t at = (uint32_t)((inode * 0x9E3779B97F4A7C15ull) >> 48) % SLOTS;
  for (uint32_t i = 0; i < SLOTS; i++, at = (at + 1) % SLOTS) {
    uint64_t found = __atomic_load_n(&state->slots[at].inode, __ATOMIC_SEQ_CST);
    if (found == inode) return &state->slots[at];
    if (found != 0) continue;
    /* A slot that is taken but not filled yet counts as nothing synced. */
    if (__atomic_compare_exchange_n(&state->slots[at].inode, &found, inode, 0, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST)) {
      return &state->slots[at];
    }
    if (found == inode) return &state->slots[at];
  }
  give_up("the table is full\n");
  return NULL;
}

static int knows(uint64_t inode) {
  uint32_t at = (uint32_t)((inode * 0x9E3779B97F4A7C15ull) >> 48) % SLOTS;
  for (uint32_t i = 0; i < SLOTS; i++, at = (at + 1) % SLOTS) {
    uint64_t found = __atomic_load_n(&state->slots[at].inode, __ATOMIC_SEQ_CST);
    if (found == inode) return 1;
    if (found == 0) return 0;
  }
  return 0;
}

static void set_synced(uint64_t inode, uint64_t length) {
  __atomic_store_n(&slot_of(inode)->synced, length, __ATOMIC_SEQ_CST);
}

/* Syncs of one file may overlap, and the one that began first, with a shorter length, may end last. */
static void raise_synced(uint64_t inode, uint64_t length) {
  uint64_t *synced = &slot_of(inode)->synced;
  uint64_t seen = __atomic_load_n(synced, __ATOMIC_SEQ_CST);
  while (seen < length && !__atomic_compare_exchange_n(synced, &seen, length, 0, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST)) {
  }
}

static int is_tracked(const char *path) {
  return state != NULL && path != NULL && strncmp(path, folder, folder_length) == 0 && path[folder_length] == '/';
}

static int fails_to_open(const char *path) { return is_tracked(path) && breaks(&state->rules[CALL_OPEN][kind_of(path)]); }

/* Writes the path of the entry of this kind to `entry`. Returns 0 unless `path` is a block file's. */
static int entry_of(const char *path, char kind, char entry[PATH_MAX]) {
  static const char suffix[] = "/segments";
  if (!is_tracked(path)) return 0;
  const char *name = strrchr(path, '/');
  size_t length = sizeof suffix - 1;
  if ((size_t)(name - path) < length || strncmp(name - length, suffix, length) != 0) return 0;
  struct stat info;
  snprintf(entry, PATH_MAX, "%.*s", (int)(name - path), path);
  if (stat(entry, &info) != 0) return 0;
  snprintf(entry, PATH_MAX, "%s/%c.%llu.%s", names, kind, (unsigned long long)info.st_ino, name + 1);
  return 1;
}

static void note_creation(const char *path, int flags) {
  char entry[PATH_MAX];
  if ((flags & O_CREAT) == 0 || !entry_of(path, 'c', entry) || access(path, F_OK) == 0) return;
  int fd = REAL(open)(entry, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) give_up("a creation can not be recorded\n");
  REAL(close)(fd);
}

int unlink(const char *path) {
  char entry[PATH_MAX];
  struct stat info;
  if (entry_of(path, 'u', entry) && stat(path, &info) == 0) {
    if (!knows(info.st_ino)) set_synced(info.st_ino, (uint64_t)info.st_size);
    if (link(path, entry) != 0 && errno != EEXIST) give_up("a removed file can not be kept\n");
  }
  return REAL(unlink)(path);
}

/* Syncs a folder, and then drops the entries that it had before the sync. */
static int sync_folder(int fd, uint64_t inode, int (*real_sync)(int)) {
  struct dirent **entries = NULL;
  int count = scandir(names, &entries, NULL, NULL);
  int result = real_sync(fd);
  int saved = errno;
  for (int i = 0; i < count; i++) {
    unsigned long long parent;
    char entry[PATH_MAX];
    snprintf(entry, sizeof entry, "%s/%s", names, entries[i]->d_name);
    if (result == 0 && sscanf(entries[i]->d_name, "%*c.%llu", &parent) == 1 && parent == inode) REAL(unlink)(entry);
    free(entries[i]);
  }
  free(entries);
  errno = saved;
  return result;
}

static void opened(int fd, const char *path) {
  if (fd < 0 || fd >= FDS) return;
  ours[fd] = 0;
  if (!is_tracked(path)) return;
  struct stat info;
  if (fstat(fd, &info) != 0) return;
  kinds[fd] = kind_of(path);
  ours[fd] = info.st_ino;
  if (!S_ISREG(info.st_mode)) return;
  int saved = errno;
  /* Data that existed before the first start counts as synced. */
  if (info.st_size == 0) set_synced(info.st_ino, 0);
  else if (!knows(info.st_ino)) set_synced(info.st_ino, (uint64_t)info.st_size);
  errno = saved;
}

static int is_full(int fd) { return state != NULL && __atomic_load_n(&state->full, __ATOMIC_SEQ_CST) != 0 && is_ours(fd); }

#define OPEN(name)                                         \
  int name(const char *path, int flags, ...) {             \
    va_list list;                                          \
    va_start(list, flags);                                 \
    mode_t mode = va_arg(list, mode_t);                    \
    va_end(list);                                          \
    if (fails_to_open(path)) return -1;                    \
    note_creation(path, flags);                            \
    int fd = REAL(name)(path, flags, mode);                \
    opened(fd, path);                                      \
    return fd;                                             \
  }
OPEN(open)
OPEN(open64)

#define OPENAT(name)                                       \
  int name(int at, const char *path, int flags, ...) {     \
    va_list list;                                          \
    va_start(list, flags);                                 \
    mode_t mode = va_arg(list, mode_t);                    \
    va_end(list);                                          \
    if (fails_to_open(path)) return -1;                    \
    note_creation(path, flags);                            \
    int fd = REAL(name)(at, path, flags, mode);            \
    opened(fd, path);                                      \
    return fd;                                             \
  }
OPENAT(openat)
OPENAT(openat64)

static void note_state_log(FILE *file, const char *path, const char *mode) {
  size_t length = strlen(path);
  if (mode[0] != 'w' || length < 4 || strcmp(path + length - 4, ".log") != 0 || strstr(path, "/state/") == NULL) return;
  state_log = file;
  state_logs++;
  state_records = 0;
}

/* LevelDB writes a fragment's header, then its data, and then flushes. */
static void note_part(const void *data, size_t length, FILE *file) {
  if (file == state_log && length == 7) part_type = ((const char *)data)[6];
}

static void cut_power(FILE *file) {
  if (state == NULL || file != state_log || state_logs < 2) return;
  uint32_t after = __atomic_load_n(&state->cut_after, __ATOMIC_SEQ_CST);
  int is_end = part_type == 1 || part_type == 4;
  if (after != 0 && is_end && ++state_records >= after) kill(getpid(), SIGKILL);
}

#define FOPEN(name)                                        \
  FILE *name(const char *path, const char *mode) {         \
    if (fails_to_open(path)) return NULL;                  \
    FILE *file = REAL(name)(path, mode);                   \
    if (file == NULL) return NULL;                         \
    opened(fileno(file), path);                            \
    if (is_ours(fileno(file))) note_state_log(file, path, mode); \
    return file;                                           \
  }
FOPEN(fopen)
FOPEN(fopen64)

#define FAILING(type, name, declared, passed, condition, failure) \
  type name declared { return (condition) ? failure : REAL(name) passed; }
FAILING(DIR *, opendir, (const char *path), (path), fails_to_open(path), NULL)
FAILING(int, scandir64,
        (const char *path, struct dirent64 ***list, int (*filter)(const struct dirent64 *),
         int (*order)(const struct dirent64 **, const struct dirent64 **)),
        (path, list, filter, order), fails_to_open(path), -1)
FAILING(size_t, fread_unlocked, (void *data, size_t size, size_t count, FILE *file), (data, size, count, file),
        fails(CALL_READ, fileno(file)), 0)

#define READ(name, declared, passed) FAILING(ssize_t, name, declared, passed, fails(CALL_READ, fd), -1)
READ(read, (int fd, void *data, size_t length), (fd, data, length))
READ(readv, (int fd, const struct iovec *parts, int count), (fd, parts, count))
READ(pread, (int fd, void *data, size_t length, off_t at), (fd, data, length, at))
READ(pread64, (int fd, void *data, size_t length, off64_t at), (fd, data, length, at))
READ(preadv, (int fd, const struct iovec *parts, int count, off_t at), (fd, parts, count, at))
READ(preadv64, (int fd, const struct iovec *parts, int count, off64_t at), (fd, parts, count, at))

int close(int fd) {
  if (fd >= 0 && fd < FDS) ours[fd] = 0;
  return REAL(close)(fd);
}

int fclose(FILE *file) {
  int fd = fileno(file);
  if (fd >= 0 && fd < FDS) ours[fd] = 0;
  return REAL(fclose)(file);
}

static void delay(void) {
  uint32_t ms = __atomic_load_n(&state->sync_delay_ms, __ATOMIC_SEQ_CST);
  if (ms == 0) return;
  struct timespec left = {ms / 1000, (long)(ms % 1000) * 1000000};
  while (nanosleep(&left, &left) != 0 && errno == EINTR) {
  }
}

/* Applies the sync delay, then returns whether the sync must fail. */
static int fails_to_sync(void) {
  delay();
  if (__atomic_load_n(&state->fail_syncs, __ATOMIC_SEQ_CST) == 0) return 0;
  __atomic_add_fetch(&state->failed_syncs, 1, __ATOMIC_SEQ_CST);
  errno = EIO;
  return 1;
}

static void take_undos(void) {
  while (__atomic_test_and_set(&undos_taken, __ATOMIC_ACQUIRE)) sched_yield();
}

static void give_undos(void) { __atomic_clear(&undos_taken, __ATOMIC_RELEASE); }

static struct undo *undo_at(uint64_t at) { return (struct undo *)(undos->bytes + at); }

static uint64_t undo_bytes(uint32_t length) { return (sizeof(struct undo) + length + 7) & ~7ull; }

/* Saves the synced bytes that a write is about to overwrite. */
static struct undo *keep(int fd, uint64_t at, size_t length) {
  int saved = errno;
  struct stat info;
  if (fstat(fd, &info) != 0 || !S_ISREG(info.st_mode)) return NULL;
  uint64_t end = slot_of(info.st_ino)->synced;
  if (at >= end) return NULL;
  if (at + length > end) length = end - at;
  take_undos();
  uint64_t place = undos->end;
  if (place + undo_bytes(length) > sizeof undos->bytes) give_up("too much is written and not synced\n");
  struct undo *undo = undo_at(place);
  undo->inode = info.st_ino;
  undo->at = at;
  undo->length = length;
  if (REAL(pread)(fd, undo + 1, length, (off_t)at) != (ssize_t)length) give_up("what is written over can not be read\n");
  undo->pending = 1;
  __atomic_store_n(&undos->end, place + undo_bytes(length), __ATOMIC_SEQ_CST);
  give_undos();
  errno = saved;
  return undo;
}

/* Frees the whole undo buffer if no record is pending. */
static void tidy(void) {
  for (uint64_t at = 0; at < undos->end; at += undo_bytes(undo_at(at)->length)) {
    if (undo_at(at)->pending) return;
  }
  __atomic_store_n(&undos->end, 0, __ATOMIC_SEQ_CST);
}

static void settle(struct undo *undo) {
  if (undo == NULL) return;
  take_undos();
  undo->pending = 0;
  tidy();
  give_undos();
}

static void settle_all(uint64_t inode) {
  take_undos();
  for (uint64_t at = 0; at < undos->end; at += undo_bytes(undo_at(at)->length)) {
    if (undo_at(at)->inode == inode) undo_at(at)->pending = 0;
  }
  tidy();
  give_undos();
}

/* A synced write extends the synced length only if all bytes before it are synced. */
static void extend(int fd, uint64_t at, uint64_t length) {
  struct stat info;
  if (fstat(fd, &info) != 0) return;
  uint64_t synced = slot_of(info.st_ino)->synced;
  if (at <= synced) raise_synced(info.st_ino, at + length);
}

static size_t sum(const struct iovec *parts, int count) {
  size_t bytes = 0;
  for (int i = 0; i < count; i++) bytes += parts[i].iov_len;
  return bytes;
}

#define WRITE(name, declared, passed)                      \
  ssize_t name declared {                                  \
    if (is_full(fd)) {                                     \
      errno = ENOSPC;                                      \
      return -1;                                           \
    }                                                      \
    return fails(CALL_WRITE, fd) ? -1 : REAL(name) passed; \
  }
WRITE(write, (int fd, const void *data, size_t length), (fd, data, length))
WRITE(writev, (int fd, const struct iovec *parts, int count), (fd, parts, count))

#define PWRITE(name, declared, passed, bytes)              \
  ssize_t name declared {                                  \
    if (is_full(fd)) {                                     \
      errno = ENOSPC;                                      \
      return -1;                                           \
    }                                                      \
    if (!is_ours(fd)) return REAL(name) passed;            \
    if (fails(CALL_WRITE, fd)) return -1;                  \
    int is_synced = (fcntl(fd, F_GETFL) & O_DSYNC) != 0;   \
    struct undo *undo = keep(fd, (uint64_t)at, bytes);     \
    if (is_synced && fails_to_sync()) return -1;           \
    ssize_t written = REAL(name) passed;                   \
    if (is_synced && written == (ssize_t)(bytes)) settle(undo); \
    if (is_synced && written > 0) extend(fd, (uint64_t)at, (uint64_t)written); \
    return is_synced && fails(CALL_SYNC, fd) ? -1 : written; \
  }
PWRITE(pwrite, (int fd, const void *data, size_t length, off_t at), (fd, data, length, at), length)
PWRITE(pwrite64, (int fd, const void *data, size_t length, off64_t at), (fd, data, length, at), length)
PWRITE(pwritev, (int fd, const struct iovec *parts, int count, off_t at), (fd, parts, count, at), sum(parts, count))
PWRITE(pwritev64, (int fd, const struct iovec *parts, int count, off64_t at), (fd, parts, count, at), sum(parts, count))

#define FWRITE(name)                                                        \
  size_t name(const void *data, size_t size, size_t count, FILE *file) {    \
    if (is_full(fileno(file))) {                                            \
      errno = ENOSPC;                                                       \
      return 0;                                                             \
    }                                                                       \
    int overflows = __fpending(file) + size * count > STREAM_BYTES;         \
    if (overflows && fails_to_flush(file)) return 0;                        \
    if (state_log != NULL) note_part(data, size * count, file);             \
    return REAL(name)(data, size, count, file);                             \
  }
FWRITE(fwrite)
FWRITE(fwrite_unlocked)

#define FFLUSH(name)                                       \
  int name(FILE *file) {                                   \
    if (file != NULL && is_full(fileno(file))) {           \
      errno = ENOSPC;                                      \
      return EOF;                                          \
    }                                                      \
    if (file != NULL && __fpending(file) > 0 && fails_to_flush(file)) return EOF; \
    int result = REAL(name)(file);                         \
    if (file != NULL) cut_power(file);                     \
    return result;                                         \
  }
FFLUSH(fflush)
FFLUSH(fflush_unlocked)

#define SYNC(name)                                                                      \
  int name(int fd) {                                                                    \
    if (!is_ours(fd)) return REAL(name)(fd);                                            \
    struct stat info;                                                                   \
    int known = fstat(fd, &info) == 0;                                                  \
    if (fails_to_sync() || fails(CALL_SYNC, fd)) return -1;                             \
    if (known && S_ISDIR(info.st_mode)) return sync_folder(fd, info.st_ino, REAL(name)); \
    int result = REAL(name)(fd);                                                        \
    if (result == 0 && known) raise_synced(info.st_ino, (uint64_t)info.st_size);        \
    if (result == 0 && known) settle_all(info.st_ino);                                  \
    return result;                                                                      \
  }
SYNC(fsync)
SYNC(fdatasync)

#define FTRUNCATE(name, offset)                                                         \
  int name(int fd, offset length) {                                                     \
    int result = REAL(name)(fd, length);                                                \
    struct stat info;                                                                   \
    if (result == 0 && is_ours(fd) && fstat(fd, &info) == 0) {                          \
      struct slot *slot = slot_of(info.st_ino);                                         \
      if (slot->synced > (uint64_t)length) slot->synced = (uint64_t)length;             \
    }                                                                                   \
    return result;                                                                      \
  }
FTRUNCATE(ftruncate, off_t)
FTRUNCATE(ftruncate64, off64_t)
