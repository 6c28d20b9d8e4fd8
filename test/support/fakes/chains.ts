// Builds certificates with arbitrary extensions, keys and defects, which `issue` refuses to create.

import { createPublicKey, generateKeyPairSync, type KeyObject, sign, X509Certificate } from 'node:crypto';
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import * as asn from '@peculiar/asn1-x509';
import { Certificate } from '../../../src/x509/certificate.js';
import { toPem } from '../../../src/x509/pem.js';
import { day } from './certificates.js';

export interface Made {
  readonly name: string;
  readonly pem: string;
  readonly key: KeyObject;
  readonly serial: number;
}

export interface Spec {
  readonly name: string;
  /** The issuer. Default: self-signed. */
  readonly by?: Made | undefined;
  readonly key?: KeyObject;
  /** A SubjectPublicKeyInfo in DER, which replaces that of `key`. */
  readonly publicKey?: Buffer;
  /** From 0x100 to 0x7fff. */
  readonly serial?: number;
  /** Validity period, in days from now. */
  readonly valid?: readonly [from: number, until: number];
  readonly hash?: 'sha1' | 'sha256';
  /** If several extensions have the same OID, the last wins. Without extensions the certificate has version 1. */
  readonly extensions: readonly asn.Extension[];
}

const der = (value: unknown): Buffer => Buffer.from(AsnConvert.serialize(value));
const own = (bytes: Uint8Array): ArrayBuffer => Uint8Array.from(bytes).buffer;

export const extension = (extnID: string, value: unknown, critical = false): asn.Extension =>
  new asn.Extension({ extnID, critical, extnValue: new OctetString(der(value)) });

export const basic = (cA: boolean, pathLenConstraint?: number): asn.Extension =>
  extension(
    asn.id_ce_basicConstraints,
    new asn.BasicConstraints({ cA, ...(pathLenConstraint !== undefined && { pathLenConstraint }) }),
    true,
  );
export const keyUsage = (flags: number): asn.Extension => extension(asn.id_ce_keyUsage, new asn.KeyUsage(flags), true);
export const purposes = (...oids: string[]): asn.Extension =>
  extension(asn.id_ce_extKeyUsage, new asn.ExtendedKeyUsage(oids));

type Name = Partial<asn.GeneralName>;
export const altNames = (...names: Name[]): asn.Extension =>
  extension(asn.id_ce_subjectAltName, new asn.SubjectAlternativeName(names.map((name) => new asn.GeneralName(name))));
export const constraints = (kind: 'permittedSubtrees' | 'excludedSubtrees', ...names: Name[]): asn.Extension => {
  const subtrees = names.map((name) => new asn.GeneralSubtree({ base: new asn.GeneralName(name) }));
  const value = new asn.NameConstraints({ [kind]: new asn.GeneralSubtrees(subtrees) });
  return extension(asn.id_ce_nameConstraints, value, true);
};

export const nameOf = (utf8String: string): asn.Name =>
  new asn.Name([
    new asn.RelativeDistinguishedName([
      new asn.AttributeTypeAndValue({ type: '2.5.4.3', value: new asn.AttributeValue({ utf8String }) }),
    ]),
  ]);

const ALGORITHMS: Readonly<Record<string, string>> = {
  'ec sha1': '1.2.840.10045.4.1',
  'ec sha256': '1.2.840.10045.4.3.2',
  'rsa sha256': '1.2.840.113549.1.1.11',
  'ed25519 sha256': '1.3.101.112',
  'ed448 sha256': '1.3.101.113',
};

/** A public key on P-256 that is the point at infinity. */
export const INFINITY_KEY = Buffer.from('3019301306072a8648ce3d020106082a8648ce3d03010703020000', 'hex');
export const newKey = (namedCurve = 'P-256'): KeyObject => generateKeyPairSync('ec', { namedCurve }).privateKey;
export const keyPem = ({ key }: Made): string => String(key.export({ type: 'pkcs8', format: 'pem' }));
export const certificateOf = ({ pem }: Made): Certificate => new Certificate(new X509Certificate(pem).raw);
export const bundle = (certificates: readonly Made[]): string => certificates.map(({ pem }) => pem).join('');

export function make(spec: Spec): Made {
  const { name, by, key = newKey(), serial = 0x1000, valid = [-1, 1], hash = 'sha256' } = spec;
  const signer = by?.key ?? key;
  const type = signer.asymmetricKeyType;
  const signatureAlgorithm = new asn.AlgorithmIdentifier({
    algorithm: ALGORITHMS[`${type} ${hash}`] as string,
    ...(type === 'rsa' && { parameters: null }),
  });
  const extensions = [...new Map(spec.extensions.map((each) => [each.extnID, each])).values()];
  const publicKey = spec.publicKey ?? createPublicKey(key).export({ type: 'spki', format: 'der' });
  const tbsCertificate = new asn.TBSCertificate({
    serialNumber: own(Uint8Array.of(serial >> 8, serial & 0xff)),
    signature: signatureAlgorithm,
    issuer: nameOf(by?.name ?? name),
    validity: new asn.Validity({ notBefore: day(valid[0]), notAfter: day(valid[1]) }),
    subject: nameOf(name),
    subjectPublicKeyInfo: AsnConvert.parse(own(publicKey), asn.SubjectPublicKeyInfo),
    ...(extensions.length > 0 && { version: asn.Version.v3, extensions: new asn.Extensions(extensions) }),
  });
  const signatureValue = own(sign(type?.startsWith('ed') ? null : hash, der(tbsCertificate), signer));
  const pem = toPem('CERTIFICATE', der(new asn.Certificate({ tbsCertificate, signatureAlgorithm, signatureValue })));
  return { name, pem, key, serial };
}
