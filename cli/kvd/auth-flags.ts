// kvd's flag that enables authentication at startup, as a row of its flag table.

export const AUTH_FLAGS = [
  [
    'auth-root-password-file',
    'string',
    '',
    'If authentication is disabled at startup, enable it before serving clients. If there is no user root, create it with the first line of this file as its password. A standby refuses clients while its source has no login.',
  ],
] as const;
