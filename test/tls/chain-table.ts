// Certificate chains, and whether Go and Hexkeep accept them from a client and from a server at 127.0.0.1.

import { generateKeyPairSync } from 'node:crypto';
import * as asn from '@peculiar/asn1-x509';
import {
  altNames,
  basic,
  constraints,
  extension,
  keyUsage,
  type Made,
  make,
  nameOf,
  newKey,
  purposes,
  type Spec,
} from '../support/fakes/chains.js';

type Accepted = 'both' | 'client' | 'server' | 'neither';
/** Go refuses the chain. Hexkeep accepts it from both sides, because OpenSSL and earlier releases do. */
const OPENSSL_ONLY = 'OpenSSL only';

export interface Chain {
  readonly title: string;
  readonly accepted: Readonly<Record<'etcd' | 'hexkeep', Accepted>>;
  readonly trusted: readonly Made[];
  /** The leaf comes first. */
  readonly sent: readonly [Made, ...Made[]];
}

type Maker = (by?: Made, spec?: Partial<Spec>) => Made;
type Build = (makers: { readonly ca: Maker; readonly leaf: Maker }) => Pick<Chain, 'trusted' | 'sent'>;

const HERE = { iPAddress: '127.0.0.1' };
const EXPIRED = { valid: [-3, -2] } as const;
const FUTURE = { valid: [2, 3] } as const;
const { keyEncipherment, dataEncipherment, digitalSignature } = asn.KeyUsageFlags;
const having = (...extensions: asn.Extension[]): Partial<Spec> => ({ extensions });
const named = (name: Partial<asn.GeneralName>): Partial<Spec> => having(altNames(HERE, name));
const permits = (name: Partial<asn.GeneralName>): Partial<Spec> => having(constraints('permittedSubtrees', name));
const excludes = (name: Partial<asn.GeneralName>): Partial<Spec> => having(constraints('excludedSubtrees', name));
const unknown = (critical: boolean): Partial<Spec> => having(extension('1.2.3.4', new asn.KeyUsage(1), critical));
const rsa = { key: generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey };
const ed25519 = { key: generateKeyPairSync('ed25519').privateKey };
const ed448 = { key: generateKeyPairSync('ed448').privateKey };
const rsaPss = { key: generateKeyPairSync('rsa-pss', { modulusLength: 2048 }).privateKey };
/** Another certificate for the same CA. */
const again = ({ name, key }: Made): Partial<Spec> => ({ name, key, serial: 0x2000 });

/** A trusted root, an intermediate CA that is sent, and a leaf. */
const three =
  (specs: Partial<Record<'root' | 'middle' | 'leaf', Partial<Spec>>>): Build =>
  ({ ca, leaf }) => {
    const root = ca(undefined, specs.root);
    const middle = ca(root, specs.middle);
    return { trusted: [root], sent: [leaf(middle, specs.leaf), middle] };
  };

/** A root with an intermediate CA, in any arrangement. */
const arranged =
  (arrange: (all: Parameters<Build>[0] & { readonly root: Made; readonly middle: Made }) => ReturnType<Build>): Build =>
  (makers) => {
    const root = makers.ca();
    return arrange({ ...makers, root, middle: makers.ca(root) });
  };

const ROWS: readonly (readonly [title: string, accepted: Accepted | typeof OPENSSL_ONLY, build: Build])[] = [
  ['an ordinary chain', 'both', three({})],
  ['RSA keys', 'both', three({ root: rsa, leaf: rsa })],
  ['Ed25519 keys', 'both', three({ middle: ed25519, leaf: ed25519 })],

  ['a trusted intermediate', 'both', arranged(({ middle, leaf }) => ({ trusted: [middle], sent: [leaf(middle)] }))],
  [
    'a trusted intermediate, sent with its root',
    'both',
    arranged(({ root, middle, leaf }) => ({ trusted: [middle], sent: [leaf(middle), middle, root] })),
  ],
  [
    'a leaf of the root above a trusted intermediate',
    'neither',
    arranged(({ root, middle, leaf }) => ({ trusted: [middle], sent: [leaf(root), root, middle] })),
  ],
  [
    'a sibling of a trusted intermediate',
    'neither',
    arranged(({ root, middle, ca, leaf }) => {
      const sibling = ca(root);
      return { trusted: [middle], sent: [leaf(sibling), sibling, root] };
    }),
  ],
  ...([true, false] as const).flatMap((isSelfSigned) =>
    ([{}, EXPIRED] as const).map((spec): (typeof ROWS)[number] => [
      `a trusted leaf${isSelfSigned ? ', self-signed' : ''}${spec === EXPIRED ? ', expired' : ''}`,
      spec === EXPIRED ? 'neither' : 'both',
      ({ ca, leaf }) => {
        const pinned = leaf(isSelfSigned ? undefined : ca(), spec);
        return { trusted: [pinned], sent: [pinned] };
      },
    ]),
  ),
  [
    'a leaf that a trusted leaf has signed',
    'neither',
    ({ leaf }) => {
      const pinned = leaf();
      return { trusted: [pinned], sent: [leaf(pinned)] };
    },
  ],
  ['an unknown self-signed leaf', 'neither', ({ leaf }) => ({ trusted: [], sent: [leaf()] })],
  [
    'a missing intermediate',
    'neither',
    arranged(({ root, middle, leaf }) => ({ trusted: [root], sent: [leaf(middle)] })),
  ],
  [
    'a leaf signed by another key under the name of a trusted CA',
    'neither',
    arranged(({ root, ca, leaf }) => {
      const impostor = ca(undefined, { name: root.name });
      return { trusted: [root], sent: [leaf(impostor), impostor] };
    }),
  ],
  [
    'an intermediate with a bad signature',
    'neither',
    arranged(({ root, ca, leaf }) => {
      const forged = ca({ ...root, key: newKey() });
      return { trusted: [root], sent: [leaf(forged), forged] };
    }),
  ],

  [
    'expired duplicates around a trusted root',
    'both',
    arranged(({ root, ca, leaf }) => {
      const old = (): Made => ca(undefined, { ...again(root), ...EXPIRED });
      return { trusted: [old(), root, old()], sent: [leaf(root)] };
    }),
  ],
  [
    'trusted roots with one name and different keys',
    'both',
    arranged(({ root, ca, leaf }) => ({ trusted: [ca(undefined, { name: root.name }), root], sent: [leaf(root)] })),
  ],
  [
    'trusted CAs that have cross-signed each other',
    'both',
    ({ ca, leaf }) => {
      const [a, b] = [ca(), ca()];
      return { trusted: [ca(b, again(a)), ca(a, again(b))], sent: [leaf(a)] };
    },
  ],
  [
    'untrusted CAs that have cross-signed each other',
    'neither',
    ({ ca, leaf }) => {
      const [a, b] = [ca(), ca()];
      return { trusted: [], sent: [leaf(a), ca(b, again(a)), ca(a, again(b))] };
    },
  ],
  [
    'an expired duplicate sent before the intermediate',
    'both',
    arranged(({ root, middle, ca, leaf }) => ({
      trusted: [root],
      sent: [leaf(middle), ca(root, { ...again(middle), ...EXPIRED }), middle],
    })),
  ],
  [
    'a cross-signed duplicate sent before the intermediate',
    'both',
    arranged(({ root, middle, ca, leaf }) => ({
      trusted: [root],
      sent: [leaf(middle), ca(ca(), again(middle)), middle],
    })),
  ],
  [
    'intermediates out of order, with an unrelated one',
    'both',
    arranged(({ root, middle, ca, leaf }) => {
      const lower = ca(middle);
      return { trusted: [root], sent: [leaf(lower), ca(), middle, lower] };
    }),
  ],

  ...(['root', 'middle', 'leaf'] as const).flatMap((place): typeof ROWS => [
    [`${place}: expired`, 'neither', three({ [place]: EXPIRED })],
    [`${place}: not valid yet`, 'neither', three({ [place]: FUTURE })],
    [`${place}: for servers only`, 'server', three({ [place]: having(purposes(asn.id_kp_serverAuth)) })],
    [`${place}: for clients only`, 'client', three({ [place]: having(purposes(asn.id_kp_clientAuth)) })],
    [`${place}: for any purpose`, 'both', three({ [place]: having(purposes(asn.anyExtendedKeyUsage)) })],
    [`${place}: for an unknown purpose`, 'neither', three({ [place]: having(purposes('1.2.3.4')) })],
    [`${place}: an unknown extension`, 'both', three({ [place]: unknown(false) })],
    [`${place}: an unknown critical extension`, 'neither', three({ [place]: unknown(true) })],
    [`${place}: signed with SHA-1`, place === 'root' ? 'both' : 'neither', three({ [place]: { hash: 'sha1' } })],
  ]),

  [
    'a leaf without digitalSignature',
    'both',
    three({ leaf: { ...rsa, ...having(keyUsage(keyEncipherment | dataEncipherment)) } }),
  ],
  ['a leaf that is a CA', 'both', three({ leaf: having(basic(true)) })],
  ['a root without keyCertSign', 'neither', three({ root: having(keyUsage(digitalSignature)) })],
  ['an intermediate without keyCertSign', 'neither', three({ middle: having(keyUsage(digitalSignature)) })],
  ['a root that is not a CA', 'neither', three({ root: having(basic(false)) })],
  ['an intermediate that is not a CA', 'neither', three({ middle: having(basic(false)) })],
  ['a root of version 1', 'both', three({ root: having() })],
  ['an intermediate of version 1', 'neither', three({ middle: having() })],
  ['a leaf of version 1', 'client', three({ leaf: having() })],
  ['a path length that fits', 'both', three({ root: having(basic(true, 1)), middle: having(basic(true, 0)) })],
  ['a path length that is exceeded', 'neither', three({ root: having(basic(true, 0)) })],

  ['a leaf for another address', 'client', three({ leaf: having(altNames({ iPAddress: '192.0.2.1' })) })],
  ['the address as a DNS name', 'client', three({ leaf: having(altNames({ dNSName: '127.0.0.1' })) })],
  ['the address as the common name', 'client', three({ leaf: { name: '127.0.0.1', ...having() } })],

  ['a permitted network', 'both', three({ root: permits({ iPAddress: '127.0.0.0/8' }) })],
  ['outside the permitted network', 'neither', three({ root: permits({ iPAddress: '192.0.2.0/24' }) })],
  ['an excluded network', 'neither', three({ middle: excludes({ iPAddress: '127.0.0.0/8' }) })],
  ...(
    [
      ['dNSName', 'a.example', 'x.A.example', 'xa.example'],
      ['dNSName', '.a.example', 'x.a.example', 'a.example'],
      ['rfc822Name', 'a.example', 'me@a.example', 'me@b.example'],
      ['rfc822Name', 'me@a.example', 'me@A.example', 'you@a.example'],
      ['uniformResourceIdentifier', 'a.example', 'spiffe://a.example/x', 'spiffe://b.example/a.example'],
    ] as const
  ).flatMap(([kind, constraint, inside, outside]): typeof ROWS => {
    const [rule, within, without] = [{ [kind]: constraint }, named({ [kind]: inside }), named({ [kind]: outside })];
    return [
      [`${inside} where ${constraint} is permitted`, 'both', three({ middle: permits(rule), leaf: within })],
      [`${outside} where ${constraint} is permitted`, 'neither', three({ root: permits(rule), leaf: without })],
      [`${inside} where ${constraint} is excluded`, 'neither', three({ middle: excludes(rule), leaf: within })],
    ];
  }),
  [
    'a common name outside the permitted domain',
    'both',
    three({ root: permits({ dNSName: 'a.example' }), leaf: { name: 'b.example' } }),
  ],
  ['a critical constraint on directory names', OPENSSL_ONLY, three({ root: excludes({ directoryName: nameOf('x') }) })],
  ['outside the permitted directory names', 'neither', three({ root: permits({ directoryName: nameOf('x') }) })],

  ['CAs with Ed448 keys', OPENSSL_ONLY, three({ root: ed448, middle: ed448 })],
  ['an expired leaf below an Ed448 key', 'neither', three({ middle: ed448, leaf: EXPIRED })],
  ['a CA on a brainpool curve', OPENSSL_ONLY, three({ middle: { key: newKey('brainpoolP256r1') } })],
  ['an RSA-PSS key', OPENSSL_ONLY, three({ leaf: rsaPss })],
  ['a mailbox that is not ASCII', OPENSSL_ONLY, three({ leaf: named({ rfc822Name: 'ren\u00e9@a.example' }) })],
  [
    'an issuer name in another case',
    OPENSSL_ONLY,
    arranged(({ root, leaf }) => ({ trusted: [root], sent: [leaf({ ...root, name: root.name.toUpperCase() })] })),
  ],
];

/** No two chains share a name, so one bundle can hold the anchors of all. */
export const CHAINS: readonly Chain[] = ROWS.map(([title, verdict, build], row) => {
  const accepted: Chain['accepted'] =
    verdict === OPENSSL_ONLY ? { etcd: 'neither', hexkeep: 'both' } : { etcd: verdict, hexkeep: verdict };
  let count = 0;
  const maker =
    (...usual: asn.Extension[]): Maker =>
    (by, { extensions, ...spec } = {}) =>
      make({
        name: `row ${row} number ${count++}`,
        by,
        ...spec,
        extensions: extensions?.length === 0 ? [] : [...usual, ...(extensions ?? [])],
      });
  return { title, accepted, ...build({ ca: maker(basic(true)), leaf: maker(altNames(HERE)) }) };
});
