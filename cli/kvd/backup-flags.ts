// kvd's flags for a continuous backup, as rows of its flag table.

export const BACKUP_FLAGS = [
  [
    'backup-target',
    'string',
    '',
    'Write a continuous backup to this directory or s3://BUCKET/FOLDER. Set it on every member; one writes at a time. S3 credentials come from the standard AWS credential chain.',
  ],
  [
    'backup-s3-endpoint',
    'string',
    '',
    'URL of the S3 server. Default: AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, or endpoint_url in the AWS profile.',
  ],
  [
    'backup-encryption-key-file',
    'string',
    '',
    'Encrypt the backup with the first key in this file. Default: the key that encrypts the data on disk, if any.',
  ],
  ['backup-full-interval', 'duration', '6h', 'Interval between the full snapshots of the backup.'],
  ['backup-retention', 'duration', '168h', 'Keep every moment of this period restorable; 0s keeps everything.'],
] as const;
