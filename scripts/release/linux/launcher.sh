#!/bin/sh
# Runs a command of Hexkeep with the Node.js that came with it. Link to this file instead of copying it.
self=$(readlink -f -- "$0")
lib=${self%/*/*}/lib
# A command can tell that it was started through a link with one of etcd's names.
entry=$lib/commands/${0##*/}
[ -e "$entry" ] || entry=$lib/commands/${self##*/}
# Otherwise glibc keeps freed memory for each thread.
[ "${self##*/}" != kvd ] || export MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-2}"
exec "$lib/node" "$entry" "$@"
