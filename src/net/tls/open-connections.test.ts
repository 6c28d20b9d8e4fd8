import { X509Certificate } from 'node:crypto';
import { EventEmitter } from 'node:events';
import type { TLSSocket } from 'node:tls';
import { expect, it } from 'vitest';
import { day } from '../../../test/support/fakes/certificates.js';
import type { Logger } from '../../runtime/ports.js';
import { Certificate } from '../../x509/certificate.js';
import type { TlsIdentity } from './credentials.js';
import { issue, revoke } from './issue.js';
import { OpenConnections } from './open-connections.js';
import { Revocations, revocableOf } from './revocations.js';

it('a connection is closed if its certificate was revoked while it was being verified', () => {
  const validity = { notBefore: day(-1), notAfter: day(1) };
  const ca = issue({ commonName: 'CA', usages: ['ca'], ...validity });
  const [first, second] = ['number 1', 'number 2'].map(
    (commonName) => new Certificate(new X509Certificate(issue({ commonName, usages: [], ...validity }, ca).cert).raw),
  ) as [Certificate, Certificate];
  const revoked = Revocations.parse(Buffer.from(revoke([first.serialNumber], ca, day(-1), day(1))));
  const open = new OpenConnections({ revoked: () => revoked } as unknown as TlsIdentity);
  const ended: string[] = [];
  for (const certificate of [first, second]) {
    const socket = Object.assign(new EventEmitter(), { destroy: () => socket.emit('close') });
    open.add(socket as unknown as TLSSocket, [revocableOf(certificate)], {} as Logger, (reason) => ended.push(reason));
    socket.destroy();
  }
  expect(ended).toEqual(['the certificate "number 1" is revoked: get a new one']);
});
