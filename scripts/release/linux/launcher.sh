#!/bin/sh
# Runs a command of Hexkeep with the Node.js that came with it. Link to this file instead of copying it.
self=$(readlink -f -- "$0")
lib=${self%/*/*}/lib
# A command can tell that it was started through a link with one of etcd's names.
entry=$lib/commands/${0##*/}
[ -e "$entry" ] || entry=$lib/commands/${self##*/}
if [ "${self##*/}" = kvd ]; then
  # Otherwise glibc keeps much freed memory.
  export MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-2}"
  export MALLOC_MMAP_THRESHOLD_="${MALLOC_MMAP_THRESHOLD_:-4194304}"
  export MALLOC_TRIM_THRESHOLD_="${MALLOC_TRIM_THRESHOLD_:-8388608}"
fi
exec "$lib/node" "$entry" "$@"
