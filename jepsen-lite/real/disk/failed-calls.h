/* Part of shim.c: decides which single calls fail. There is one rule for each call and kind of file. */

/* The order and the layout must match call-sites.ts and shim-state.ts. */
enum call { CALL_OPEN, CALL_READ, CALL_WRITE, CALL_SYNC, CALLS };
enum kind { RAFT_LOG, LEVELDB_LOG, TABLE, MANIFEST, SEGMENT, SMALL_FILE, FOLDER, KINDS };

struct rule {
  /* Only the shim writes these counters, and they never go back. */
  uint32_t seen;
  uint32_t failed;
  /* The call with the number `first` fails, and then one in `every`, unless that is 0. */
  uint32_t first;
  uint32_t every;
  /* An errno. 0 disables the rule. */
  uint32_t error;
};

static int ends_with(const char *text, const char *end) {
  size_t length = strlen(text);
  return length >= strlen(end) && strcmp(text + length - strlen(end), end) == 0;
}

/* `path` is absolute, and need not exist. */
static enum kind kind_of(const char *path) {
  struct stat info;
  int saved = errno;
  int is_folder = stat(path, &info) == 0 && S_ISDIR(info.st_mode);
  errno = saved;
  if (is_folder) return FOLDER;
  /* The lock is an empty LevelDB. */
  if (strstr(path, "/member/lock/") != NULL) return SMALL_FILE;
  if (strstr(path, "/segments/") != NULL) return SEGMENT;
  if (ends_with(path, ".segment") || ends_with(path, ".segment.new")) return RAFT_LOG;
  if (ends_with(path, ".log")) return LEVELDB_LOG;
  if (ends_with(path, ".ldb")) return TABLE;
  return strstr(path, "/MANIFEST-") != NULL ? MANIFEST : SMALL_FILE;
}

/* Counts a call. If it must fail, sets errno and returns 1. */
static int breaks(struct rule *rule) {
  uint32_t number = __atomic_add_fetch(&rule->seen, 1, __ATOMIC_SEQ_CST);
  uint32_t error = __atomic_load_n(&rule->error, __ATOMIC_SEQ_CST);
  uint32_t first = rule->first, every = rule->every;
  if (error == 0 || number < first || (every == 0 ? number != first : (number - first) % every != 0)) return 0;
  __atomic_add_fetch(&rule->failed, 1, __ATOMIC_SEQ_CST);
  errno = (int)error;
  return 1;
}
