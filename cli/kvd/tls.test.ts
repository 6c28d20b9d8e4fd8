import { describe, expect, it } from 'vitest';
import { ConfigError } from '../../src/errors.js';
import { securityWarnings, toNodeConfig } from './config.js';
import { parseArguments } from './settings.js';

const CLIENTS = [
  '--listen-client-urls=https://127.0.0.1:1,http://[::1]:2',
  '--advertise-client-urls=https://127.0.0.1:1',
];
const PEERS = '--listen-peer-urls=https://127.0.0.1:3';
const CERT = ['--cert-file=c', '--key-file=k'];
const PEER_CERT = ['--peer-cert-file=c', '--peer-key-file=k'];
const settings = (...args: string[]) => parseArguments(args).settings;
const config = (...args: string[]) => toNodeConfig(settings(...args));

describe('the TLS flags', () => {
  it('are read as in etcd, for clients and for peers', () => {
    const { clientTls, peerTls } = config(
      ...CLIENTS,
      PEERS,
      ...CERT,
      ...PEER_CERT,
      '--trusted-ca-file=ca',
      '--client-cert-auth',
      '--client-crl-file=crl',
      '--client-cert-allowed-hostname=a,b',
      '--peer-trusted-ca-file=ca2',
      '--peer-cert-allowed-cn=m1,m2',
      '--peer-client-cert-file=c2',
      '--peer-client-key-file=k2',
      '--tls-min-version=TLS1.2',
      '--tls-max-version=TLS1.3',
      '--cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_RSA_WITH_AES_256_CBC_SHA,TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,TLS_AES_128_GCM_SHA256',
    );
    const versions = {
      minVersion: 'TLSv1.2',
      maxVersion: 'TLSv1.3',
      ciphers: ['ECDHE-RSA-AES128-GCM-SHA256', 'AES256-SHA', 'ECDHE-ECDSA-CHACHA20-POLY1305', 'TLS_AES_128_GCM_SHA256'],
    };
    expect(clientTls).toEqual({
      ...versions,
      certFile: 'c',
      keyFile: 'k',
      ownHosts: ['127.0.0.1'],
      trustedCaFile: 'ca',
      clientCertAuth: true,
      crlFile: 'crl',
      allowedCommonNames: [],
      allowedHosts: ['a', 'b'],
      checksOrigin: false,
    });
    expect(peerTls).toEqual({
      ...versions,
      certFile: 'c',
      keyFile: 'k',
      ownHosts: [],
      clientCertFile: 'c2',
      clientKeyFile: 'k2',
      trustedCaFile: 'ca2',
      clientCertAuth: false,
      allowedCommonNames: ['m1', 'm2'],
      allowedHosts: [],
      checksOrigin: true,
    });
  });

  it("can disable the check of a peer's source address", () => {
    const { peerTls } = config(PEERS, ...PEER_CERT, '--peer-skip-client-san-verification');
    expect(peerTls?.checksOrigin).toBe(false);
  });

  it('request a self-signed certificate for the listen hosts with --auto-tls', () => {
    const { clientTls, peerTls } = config(...CLIENTS, '--auto-tls', '--self-signed-cert-validity=2', '--data-dir=d');
    expect(clientTls).toEqual({
      minVersion: 'TLSv1.2',
      certFile: 'd/fixtures/client/cert.pem',
      keyFile: 'd/fixtures/client/key.pem',
      selfMade: { hosts: ['127.0.0.1', '::1'], years: 2 },
    });
    expect(peerTls).toBeUndefined();
  });

  it.each([
    [[...CLIENTS], 'cannot listen on https://127.0.0.1:1: there is no certificate: give --cert-file and --key-file'],
    [['--cert-file=c'], '--cert-file needs --key-file, too'],
    [['--peer-key-file=k'], '--peer-key-file needs --peer-cert-file, too'],
    [['--auto-tls', '--client-cert-auth', ...CLIENTS], '--auto-tls: client certificates can be required only if'],
    [[...CLIENTS, '--auto-tls', '--self-signed-cert-validity=0'], '--self-signed-cert-validity: 0 is too small'],
    [[...CERT, '--tls-min-version=TLS1.1'], '--tls-min-version: unexpected TLS version "TLS1.1"'],
    [[...CERT, '--tls-min-version=TLS1.3', '--tls-max-version=TLS1.2'], 'is greater than --tls-max-version (TLS1.2)'],
    [[...CERT, '--cipher-suites=NONE'], '--cipher-suites: unexpected TLS cipher suite "NONE"'],
    [
      [...CERT, '--cipher-suites=x', '--tls-min-version=TLS1.3'],
      '--cipher-suites: TLS 1.3 cipher suites are not configurable',
    ],
    [[...PEER_CERT, '--peer-cert-allowed-cn=a', '--peer-cert-allowed-hostname=b'], 'are mutually exclusive'],
  ])('refuses %j', (args, message) => {
    expect(() => config(...args)).toThrow(message);
    expect(() => config(...args)).toThrow(ConfigError);
  });

  it('warn about the URLs that they do not protect', () => {
    const warnings = (...args: string[]) => securityWarnings(settings(...args), config(...args));
    expect(warnings()).toEqual([
      'until authentication is enabled, anyone who can reach http://localhost:2380 can read and change everything: give members certificates (--peer-cert-file, --peer-trusted-ca-file), or restrict network access to members',
    ]);
    expect(warnings(PEERS, ...PEER_CERT)).toHaveLength(1);
    expect(warnings('--auth-root-password-file=p')).toEqual([]);
    const safe = [PEERS, ...PEER_CERT, '--peer-client-cert-auth', '--peer-trusted-ca-file=ca'];
    expect(warnings(...safe)).toEqual([]);
    expect(
      warnings(...safe, ...CERT, '--listen-client-urls=https://127.0.0.1:1', '--advertise-client-urls=http://a:1'),
    ).toEqual(['--advertise-client-urls: http://a:1 uses http, but clients are served only with TLS: write https://']);
    expect(warnings(...safe, ...CLIENTS, ...CERT, '--auto-tls', '--client-cert-auth', '--trusted-ca-file=ca')).toEqual([
      '--auto-tls is ignored, because certificate files are given',
      'http://[::1]:2 is not encrypted, although certificates are configured: write https://',
      '--client-cert-auth is ignored for http://[::1]:2, which is not encrypted: write https://',
    ]);
  });
});
