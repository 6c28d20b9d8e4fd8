// Creates certificates and revocation lists. Import this file lazily: its ASN.1 library would add noticeably to the
// server's startup time.

import { createHash, createPrivateKey, generateKeyPairSync, randomBytes, sign, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import {
  AlgorithmIdentifier,
  AttributeTypeAndValue,
  AttributeValue,
  AuthorityKeyIdentifier,
  BasicConstraints,
  Certificate,
  CertificateList,
  ExtendedKeyUsage,
  Extension,
  Extensions,
  GeneralName,
  id_ce_authorityKeyIdentifier,
  id_ce_basicConstraints,
  id_ce_extKeyUsage,
  id_ce_keyUsage,
  id_ce_subjectAltName,
  id_ce_subjectKeyIdentifier,
  id_kp_clientAuth,
  id_kp_serverAuth,
  KeyIdentifier,
  KeyUsage,
  KeyUsageFlags,
  Name,
  RelativeDistinguishedName,
  RevokedCertificate,
  SubjectAlternativeName,
  SubjectKeyIdentifier,
  SubjectPublicKeyInfo,
  TBSCertificate,
  TBSCertList,
  Time,
  Validity,
  Version,
} from '@peculiar/asn1-x509';
import { toPem } from '../../x509/pem.js';

/** Object identifiers of X.520 and RFC 5758. */
const COMMON_NAME = '2.5.4.3';
const ORGANIZATION = '2.5.4.10';
const ECDSA_WITH_SHA256 = '1.2.840.10045.4.3.2';
const CURVE = 'P-256';
const SERIAL_BYTES = 16;

/** A certificate and its key, in PEM. */
export interface Issued {
  readonly cert: string;
  readonly key: string;
}

export interface CertificateRequest {
  readonly commonName: string;
  readonly organization?: string;
  /** Host names and IP addresses that the certificate is valid for. */
  readonly hosts?: readonly string[];
  readonly notBefore: Date;
  readonly notAfter: Date;
  /** `ca` may sign certificates; `server` and `client` are the extended key usages. */
  readonly usages: readonly ('ca' | 'server' | 'client')[];
}

const toDer = (value: unknown): Buffer => Buffer.from(AsnConvert.serialize(value));
/** Copies the bytes into their own ArrayBuffer, as the ASN.1 library requires. */
const bytesOf = (bytes: Uint8Array): ArrayBuffer => Uint8Array.from(bytes).buffer;

const attribute = (type: string, utf8String: string): RelativeDistinguishedName =>
  new RelativeDistinguishedName([new AttributeTypeAndValue({ type, value: new AttributeValue({ utf8String }) })]);

const nameOf = ({ organization, commonName }: CertificateRequest): Name =>
  new Name([
    ...(organization === undefined ? [] : [attribute(ORGANIZATION, organization)]),
    ...(commonName === '' ? [] : [attribute(COMMON_NAME, commonName)]),
  ]);

const extension = (extnID: string, critical: boolean, value: unknown): Extension =>
  new Extension({ extnID, critical, extnValue: new OctetString(toDer(value)) });

const general = (host: string): GeneralName =>
  new GeneralName(isIP(host) === 0 ? { dNSName: host } : { iPAddress: host });

const SIGNED_AS = new AlgorithmIdentifier({ algorithm: ECDSA_WITH_SHA256 });

function signatureOf(value: TBSCertificate | TBSCertList, key: string): ArrayBuffer {
  const signer = createPrivateKey(key);
  if (signer.asymmetricKeyType !== 'ec')
    throw new Error('the key of the CA is not an elliptic-curve key: use a CA from "kvctl certs ca"');
  return bytesOf(sign('sha256', toDer(value), signer));
}

const parsed = (cert: string): TBSCertificate =>
  AsnConvert.parse(bytesOf(new X509Certificate(cert).raw), Certificate).tbsCertificate;

/** The usual key identifier: the SHA-1 hash of the public key (RFC 5280, section 4.2.1.2). */
const keyIdOf = ({ subjectPublicKey }: SubjectPublicKeyInfo): Uint8Array =>
  createHash('sha1').update(Buffer.from(subjectPublicKey)).digest();

/** Returns a positive random serial number, long enough to be unique. */
function serialNumber(): ArrayBuffer {
  const bytes = randomBytes(SERIAL_BYTES);
  bytes[0] = ((bytes[0] as number) & 0x7f) | 0x40;
  return bytesOf(bytes);
}

function extensionsOf({ usages, hosts = [] }: CertificateRequest, keyId: Uint8Array, issuerKeyId: Uint8Array) {
  const isCa = usages.includes('ca');
  const flags = isCa ? KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign : KeyUsageFlags.digitalSignature;
  const purposes = [
    ...(usages.includes('server') ? [id_kp_serverAuth] : []),
    ...(usages.includes('client') ? [id_kp_clientAuth] : []),
  ];
  return new Extensions([
    extension(id_ce_basicConstraints, true, new BasicConstraints({ cA: isCa })),
    extension(id_ce_keyUsage, true, new KeyUsage(flags)),
    extension(id_ce_subjectKeyIdentifier, false, new SubjectKeyIdentifier(keyId)),
    extension(
      id_ce_authorityKeyIdentifier,
      false,
      new AuthorityKeyIdentifier({ keyIdentifier: new KeyIdentifier(issuerKeyId) }),
    ),
    ...(purposes.length > 0 ? [extension(id_ce_extKeyUsage, false, new ExtendedKeyUsage(purposes))] : []),
    ...(hosts.length > 0
      ? [extension(id_ce_subjectAltName, false, new SubjectAlternativeName(hosts.map(general)))]
      : []),
  ]);
}

/** Generates a key and its certificate, signed by `issuer`, or self-signed if there is none. */
export function issue(request: CertificateRequest, issuer?: Issued): Issued {
  const { privateKey, publicKey } = generateKeyPairSync('ec', {
    namedCurve: CURVE,
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    publicKeyEncoding: { type: 'spki', format: 'der' },
  });
  const subjectPublicKeyInfo = AsnConvert.parse(bytesOf(publicKey), SubjectPublicKeyInfo);
  const signer = issuer === undefined ? undefined : parsed(issuer.cert);
  const subject = nameOf(request);
  const tbsCertificate = new TBSCertificate({
    version: Version.v3,
    serialNumber: serialNumber(),
    signature: SIGNED_AS,
    issuer: signer?.subject ?? subject,
    validity: new Validity({ notBefore: request.notBefore, notAfter: request.notAfter }),
    subject,
    subjectPublicKeyInfo,
    extensions: extensionsOf(
      request,
      keyIdOf(subjectPublicKeyInfo),
      keyIdOf(signer?.subjectPublicKeyInfo ?? subjectPublicKeyInfo),
    ),
  });
  const signatureValue = signatureOf(tbsCertificate, issuer?.key ?? privateKey);
  const cert = new Certificate({ tbsCertificate, signatureAlgorithm: SIGNED_AS, signatureValue });
  return { cert: toPem('CERTIFICATE', toDer(cert)), key: privateKey };
}

/** Returns a PEM revocation list signed by `issuer`. `serials` are hexadecimal, as X509Certificate reports them. */
export function revoke(serials: Iterable<string>, issuer: Issued, thisUpdate: Date, nextUpdate: Date): string {
  const revokedCertificates = [...serials].map(
    (serial) =>
      new RevokedCertificate({
        userCertificate: serialBytes(serial),
        revocationDate: new Time(thisUpdate),
      }),
  );
  const tbsCertList = new TBSCertList({
    version: Version.v2,
    signature: SIGNED_AS,
    issuer: parsed(issuer.cert).subject,
    thisUpdate: new Time(thisUpdate),
    nextUpdate: new Time(nextUpdate),
    // An empty list must be omitted (RFC 5280, section 5.1.2.6).
    ...(revokedCertificates.length > 0 && { revokedCertificates }),
  });
  const signature = signatureOf(tbsCertList, issuer.key);
  return toPem('X509 CRL', toDer(new CertificateList({ tbsCertList, signatureAlgorithm: SIGNED_AS, signature })));
}

/** Encodes a hexadecimal serial number, with a leading zero byte if it would otherwise be negative in DER. */
const serialBytes = (text: string): ArrayBuffer => {
  const bytes = Buffer.from(text.padStart(text.length + (text.length % 2), '0'), 'hex');
  return bytesOf((bytes[0] ?? 0) < 0x80 ? bytes : Buffer.concat([Buffer.of(0), bytes]));
};
