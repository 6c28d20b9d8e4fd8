#!/bin/sh
# Even a purge keeps the data, its user, and /etc/hexkeep, which may have the only key to that data.
set -e
wanted=/etc/systemd/system/multi-user.target.wants/hexkeep.service
if [ "$1" = purge ] && [ ! -e "$wanted" ]; then rm -f "$wanted"; fi
if [ "$1" = remove ] && [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
