#!/bin/sh
# Usage: boot.sh ROOT SHARED. Runs as process 1 of new namespaces, and becomes the systemd of the Debian system in ROOT.
# That system sees SHARED at /mnt. It has no network and no real device, and cannot change the kernel's settings.
set -eu
mount --bind "$1" "$1"
cd "$1"
mount --bind -o ro "$2" mnt
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
for folder in dev run; do mount -t tmpfs -o mode=755 tmpfs $folder; done
for device in null zero random urandom; do
  touch dev/$device
  mount --bind /dev/$device dev/$device
done

# Nothing starts at boot but the journal and what a test enables.
rm -rf usr/lib/systemd/system/*.wants usr/lib/systemd/system-generators etc/systemd/system/*.wants

pivot_root . media
umount --lazy /media
mount --make-rshared /
dropped=-sys_boot,-sys_module,-sys_rawio,-sys_time,-syslog,-audit_control,-audit_read,-mknod
exec env -i container=other setpriv --bounding-set=$dropped /lib/systemd/systemd --unit=systemd-journald.service
