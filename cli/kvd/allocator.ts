// Settings that make glibc return freed memory (docs/design/limits.md). It reads them before Node.js starts, so a member
// cannot apply them itself.

/** The image, the systemd unit and the Linux archive set the same values. */
export const ALLOCATOR_ENVIRONMENT = {
  MALLOC_ARENA_MAX: '2',
  MALLOC_MMAP_THRESHOLD_: '4194304',
  MALLOC_TRIM_THRESHOLD_: '8388608',
} as const;
