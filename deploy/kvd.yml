# Configuration for one member of a three-member cluster. Run: kvd --config-file /etc/hexkeep/kvd.yml
name: node1
data-dir: /var/lib/hexkeep
listen-client-urls: http://10.0.0.1:2379,http://127.0.0.1:2379
advertise-client-urls: http://10.0.0.1:2379
listen-peer-urls: http://10.0.0.1:2380
initial-advertise-peer-urls: http://10.0.0.1:2380
# The members found the cluster together. Later members, and a member that has lost its data, join it by themselves.
join: http://10.0.0.1:2380,http://10.0.0.2:2380,http://10.0.0.3:2380
bootstrap-expect: 3
# hexkeep.service provides /etc/hexkeep/join-token at this path. Without systemd, name that file itself.
join-token-file: /run/credentials/hexkeep.service/join-token
# Keep an hour of history, or less if that would fill the quota.
auto-compaction-mode: periodic
auto-compaction-retention: 1h
compact-before-quota: true
# For TLS (docs/guide/security.md), use https:// in all URLs above and uncomment these settings.
# cert-file: /etc/hexkeep/certs/server-10.0.0.1.pem
# key-file: /etc/hexkeep/certs/server-10.0.0.1-key.pem
# trusted-ca-file: /etc/hexkeep/certs/ca.pem
# client-cert-auth: true
# peer-cert-file: /etc/hexkeep/certs/peer-10.0.0.1.pem
# peer-key-file: /etc/hexkeep/certs/peer-10.0.0.1-key.pem
# peer-trusted-ca-file: /etc/hexkeep/certs/peer-ca.pem
# peer-client-cert-auth: true
