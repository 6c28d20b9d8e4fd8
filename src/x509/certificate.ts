// The fields of an X.509 certificate (RFC 5280, section 4) that verification needs. OpenSSL checks the signatures.

import { X509Certificate } from 'node:crypto';
import {
  childrenOf,
  countOf,
  type Element,
  expectTag,
  field,
  firstElement,
  malformed,
  oidOf,
  Tag,
  textOf,
  timeOf,
} from './der.js';

/**
 * Subject alternative names, or the subtrees of a name constraint. In a name constraint, each IP address is followed by
 * its mask.
 */
export interface Names {
  readonly dns: readonly string[];
  readonly ip: readonly Buffer[];
  readonly email: readonly string[];
  readonly uri: readonly string[];
}

export interface NameConstraints {
  readonly permitted: Names;
  readonly excluded: Names;
}

const COMMON_NAME = '2.5.4.3';
const Extension = {
  keyUsage: '2.5.29.15',
  subjectAltName: '2.5.29.17',
  basicConstraints: '2.5.29.19',
  nameConstraints: '2.5.29.30',
  policyConstraints: '2.5.29.36',
  extendedKeyUsage: '2.5.29.37',
} as const;

/** Extensions that may be critical and restrict nothing. Policies matter only where a CA requires an explicit one. */
const INFORMATIONAL = [
  '1.3.6.1.5.5.7.1.1', // authorityInfoAccess
  '2.5.29.14', // subjectKeyIdentifier
  '2.5.29.31', // cRLDistributionPoints
  '2.5.29.32', // certificatePolicies
  '2.5.29.33', // policyMappings
  '2.5.29.35', // authorityKeyIdentifier
  '2.5.29.54', // inhibitAnyPolicy
];
const REQUIRE_EXPLICIT_POLICY = 0x80;
const KEY_CERT_SIGN = 0x04;
const NameTag = { email: 0x81, dns: 0x82, uri: 0x86, ip: 0x87 } as const;
const isKnownName = ({ tag }: Element): boolean => Object.values<number>(NameTag).includes(tag);

const RSA_PSS = '1.2.840.113549.1.1.10';
/** RSA and ECDSA with SHA-256, SHA-384 or SHA-512, and Ed25519. */
const STRONG_SIGNATURE = /^(?:1\.2\.840\.113549\.1\.1\.1[123]|1\.2\.840\.10045\.4\.3\.[234]|1\.3\.101\.112)$/;
const STRONG_HASH = /^2\.16\.840\.1\.101\.3\.4\.2\.[123]$/;
const KeyType = { rsa: '1.2.840.113549.1.1.1', ec: '1.2.840.10045.2.1', ed25519: '1.3.101.112' } as const;
/** P-224, P-256, P-384 and P-521. */
const CURVES = ['1.3.132.0.33', '1.2.840.10045.3.1.7', '1.3.132.0.34', '1.3.132.0.35'];
const RSA_BITS_MIN = 1024;
/** Go's bounds. They keep a signature check cheap, whichever key an unauthenticated caller sends. */
const RSA_BITS_MAX = 8192;
const RSA_EXPONENT_MAX = 2 ** 31 - 1;

/** Reads the encoding itself: Node's `asymmetricKeyDetails` aborts the process for a key that is the point at infinity. */
function isSupportedKey(publicKeyInfo: Buffer): boolean {
  const [algorithm, key] = childrenOf(firstElement(publicKeyInfo));
  const [type, curve] = childrenOf(algorithm);
  if (oidOf(type) === KeyType.ec) return CURVES.includes(oidOf(curve));
  if (oidOf(type) !== KeyType.rsa) return oidOf(type) === KeyType.ed25519;
  const [modulus, exponent] = childrenOf(firstElement(expectTag(key, Tag.bitString).content.subarray(1)));
  const { content } = expectTag(modulus, Tag.integer);
  const bits = 8 * (content.length - 1) + 32 - Math.clz32(content[0] ?? 0);
  return bits >= RSA_BITS_MIN && bits <= RSA_BITS_MAX && countOf(exponent) <= RSA_EXPONENT_MAX;
}

function isStrongSignature(algorithm: Element | undefined): boolean {
  const [id, parameters] = childrenOf(algorithm);
  if (oidOf(id) !== RSA_PSS) return STRONG_SIGNATURE.test(oidOf(id));
  // Without this field the hash is SHA-1.
  const hash = childrenOf(parameters).find(({ tag }) => tag === field(0));
  return hash !== undefined && STRONG_HASH.test(oidOf(childrenOf(firstElement(hash.content))[0]));
}

function namesOf(elements: readonly Element[]): Names {
  const of = (tag: number): Buffer[] => elements.filter((each) => each.tag === tag).map(({ content }) => content);
  const texts = (tag: number): string[] => of(tag).map((bytes) => bytes.toString('latin1'));
  return { ip: of(NameTag.ip), dns: texts(NameTag.dns), email: texts(NameTag.email), uri: texts(NameTag.uri) };
}

/** Throws unless all texts are ASCII and all addresses have one of these lengths. */
function checked(names: Names, ipBytes: readonly number[]): Names {
  const { dns, ip, email, uri } = names;
  if (ip.some(({ length }) => !ipBytes.includes(length))) throw malformed();
  if ([...dns, ...email, ...uri].some((text) => /[\u0080-\u00ff]/.test(text))) throw malformed();
  return names;
}

/** The attributes of a distinguished name whose values are strings. */
export function attributesOf(name: Element): (readonly [oid: string, value: string])[] {
  return childrenOf(name)
    .flatMap((set) => childrenOf(set, Tag.set))
    .flatMap((attribute) => {
      const [type, value] = childrenOf(attribute);
      const text = value && textOf(value);
      return text === undefined ? [] : [[oidOf(type), text] as const];
    });
}

/** If a name has several common names, the last one is used, as in Go. */
const commonNameOf = (name: Element): string | undefined =>
  attributesOf(name).findLast(([oid]) => oid === COMMON_NAME)?.[1];

/** Upper-case hexadecimal digits of whole bytes, without leading zero bytes. */
export const serialOf = (element: Element | undefined): string =>
  expectTag(element, Tag.integer)
    .content.toString('hex')
    .replace(/^(?:00)+(?=.)/, '')
    .toUpperCase();

export class Certificate {
  readonly der: Buffer;
  readonly version: number;
  readonly serialNumber: string;
  readonly issuer: Element;
  readonly subject: Element;
  readonly commonName: string | undefined;
  readonly issuerCommonName: string | undefined;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly publicKeyInfo: Buffer;
  readonly hasStrongSignature: boolean;
  names: Names = { dns: [], ip: [], email: [], uri: [] };
  /** Undefined if the certificate has no basic constraints extension. */
  isCa: boolean | undefined;
  /** Maximum number of intermediate CAs below this certificate. */
  pathLengthMax = Number.POSITIVE_INFINITY;
  /** False if it has key usages and keyCertSign is not among them. */
  maySignCertificates = true;
  /** Object identifiers. An empty list allows every purpose. */
  extendedKeyUsages: readonly string[] = [];
  nameConstraints: NameConstraints | undefined;
  /** The identifier of a critical extension that this class does not enforce. */
  unhandledExtension: string | undefined;
  /** The identifier of an extension that is malformed or repeated. OpenSSL tolerates some of these. */
  malformedExtension: string | undefined;
  #x509: X509Certificate | undefined;

  /** Throws if `der` does not begin with a well-formed certificate. */
  constructor(der: Buffer) {
    const whole = firstElement(der);
    const [signed, algorithm] = childrenOf(whole);
    const fields = childrenOf(signed);
    const version = fields[0]?.tag === field(0) ? fields.shift() : undefined;
    const [serial, , issuer, validity, subject, publicKeyInfo, ...optional] = fields;
    const [notBefore, notAfter] = childrenOf(validity);
    this.der = whole.encoded;
    this.version = version === undefined ? 1 : countOf(firstElement(version.content)) + 1;
    this.serialNumber = serialOf(serial);
    this.issuer = expectTag(issuer, Tag.sequence);
    this.subject = expectTag(subject, Tag.sequence);
    this.commonName = commonNameOf(this.subject);
    this.issuerCommonName = commonNameOf(this.issuer);
    this.notBeforeMs = timeOf(notBefore);
    this.notAfterMs = timeOf(notAfter);
    this.publicKeyInfo = expectTag(publicKeyInfo, Tag.sequence).encoded;
    this.hasStrongSignature = isStrongSignature(algorithm);
    const extensions = optional.find(({ tag }) => tag === field(3));
    if (this.version > 3) throw malformed();
    if (extensions !== undefined && this.version === 3) this.#readExtensions(firstElement(extensions.content));
  }

  /** Undefined if `der` is malformed. */
  static parse(der: Buffer): Certificate | undefined {
    try {
      return new Certificate(der);
    } catch {
      return undefined;
    }
  }

  /** Created on demand: OpenSSL is slow to decode a certificate, and a system's store has hundreds. May throw. */
  get x509(): X509Certificate {
    this.#x509 ??= new X509Certificate(this.der);
    return this.#x509;
  }

  /** A description of the certificate for use in messages. */
  get title(): string {
    const name = this.commonName ?? this.names.dns[0];
    return name === undefined ? `the certificate number ${this.serialNumber}` : `the certificate "${name}"`;
  }

  get hasSupportedKey(): boolean {
    try {
      return isSupportedKey(this.publicKeyInfo);
    } catch {
      return false;
    }
  }

  /** Compares the encoded names, as Go does. */
  namesAsIssuer(other: Certificate): boolean {
    return this.issuer.encoded.equals(other.subject.encoded);
  }

  /** Compares names and key identifiers as OpenSSL does, which ignores case and string types. */
  looksIssuedBy(other: Certificate): boolean {
    try {
      return this.x509.checkIssued(other.x509);
    } catch {
      return false;
    }
  }

  /** Checks the signature only, not whether `issuer` may sign. */
  isSignedBy(issuer: Certificate): boolean {
    try {
      return this.x509.verify(issuer.x509.publicKey);
    } catch {
      return false;
    }
  }

  #readExtensions(list: Element): void {
    const seen = new Set<string>();
    for (const extension of childrenOf(list)) {
      const [id, ...rest] = childrenOf(extension);
      const oid = oidOf(id);
      if (seen.has(oid)) this.malformedExtension ??= oid;
      seen.add(oid);
      const isCritical = rest[0]?.tag === Tag.boolean && rest[0].content[0] !== 0;
      try {
        const isHandled = this.#readExtension(oid, expectTag(rest.at(-1), Tag.octetString).content);
        if (isCritical && !isHandled) this.unhandledExtension ??= oid;
      } catch {
        this.malformedExtension ??= oid;
      }
    }
  }

  /** Returns whether everything that the extension demands is enforced. */
  #readExtension(oid: string, value: Buffer): boolean {
    const members = (): Element[] => childrenOf(firstElement(value));
    switch (oid) {
      case Extension.keyUsage: {
        const bits = expectTag(firstElement(value), Tag.bitString).content.subarray(1);
        this.maySignCertificates = bits.every((byte) => byte === 0) || ((bits[0] ?? 0) & KEY_CERT_SIGN) !== 0;
        return true;
      }
      case Extension.basicConstraints: {
        const parts = members();
        this.isCa = parts[0]?.tag === Tag.boolean && parts.shift()?.content[0] === 0xff;
        if (parts.length > 0) this.pathLengthMax = countOf(parts[0]);
        return true;
      }
      case Extension.subjectAltName:
        // The names are stored before they are validated. Otherwise a malformed name would leave the certificate
        // without hosts, and such a certificate may connect from any address.
        this.names = namesOf(members());
        checked(this.names, [4, 16]);
        return members().some(isKnownName);
      case Extension.extendedKeyUsage:
        this.extendedKeyUsages = members().map(oidOf);
        return true;
      case Extension.nameConstraints: {
        const [permitted = [], excluded = []] = [field(0), field(1)].map((wanted) =>
          members()
            .filter(({ tag }) => tag === wanted)
            .flatMap((subtrees) => childrenOf(subtrees, wanted))
            .map((subtree) => firstElement(expectTag(subtree, Tag.sequence).content)),
        );
        if (permitted.length + excluded.length === 0) throw malformed();
        this.nameConstraints = {
          permitted: checked(namesOf(permitted), [8, 32]),
          excluded: checked(namesOf(excluded), [8, 32]),
        };
        return [...permitted, ...excluded].every(isKnownName);
      }
      case Extension.policyConstraints:
        return members().every(({ tag }) => tag !== REQUIRE_EXPLICIT_POLICY);
      default:
        return INFORMATIONAL.includes(oid);
    }
  }
}
