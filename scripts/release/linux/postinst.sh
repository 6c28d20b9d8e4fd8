#!/bin/sh
# Creates the service's user. A new member is not started, because it needs its configuration first.
set -e
[ "$1" = configure ] || exit 0

# While an earlier unit with DynamicUser=yes runs, its temporary user would pass for the permanent one.
export SYSTEMD_NSS_DYNAMIC_BYPASS=1
getent group hexkeep >/dev/null || groupadd --system hexkeep
getent passwd hexkeep >/dev/null ||
  useradd --system --gid hexkeep --home-dir /var/lib/hexkeep --shell /usr/sbin/nologin hexkeep

if [ -f /etc/systemd/system/hexkeep.service ]; then
  echo "hexkeep: /etc/systemd/system/hexkeep.service overrides the unit of this package. To switch, remove it and run:"
  echo "  systemctl reenable hexkeep && systemctl restart hexkeep"
fi

[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload
# The files of a running member have been replaced. It is ready only once it has a quorum, so this does not wait.
# systemctl refuses a masked unit, which must not leave the package half configured.
if [ -n "$2" ]; then systemctl try-restart --no-block hexkeep.service || echo "hexkeep: the service was not restarted"; fi
