// Preloaded into each fuzzed kvd. It replaces DNS, so that no name leaves the process. It also ends the process before a
// socket is opened for an address that the test has not reserved, which would be a bug of the generator.

const dns = require('node:dns');
const { writeSync } = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');
const net = require('node:net');
const { resolve, sep } = require('node:path');

const PORTS = process.env.HEXKEEP_FUZZ_PORTS.split(',').map(Number);
const LOOPBACK = ['127.0.0.1', '::1'];

async function notFound(name) {
  throw Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: 'ENOTFOUND' });
}

async function lookup(name, options) {
  const address = /^(localhost|member\.test)$/i.test(name) ? '127.0.0.1' : name;
  if (!LOOPBACK.includes(address)) return notFound(name);
  const found = { address, family: net.isIP(address) };
  return options?.all ? [found] : found;
}

for (const name of Object.keys(dns.promises).filter((key) => /^(resolve|reverse)/.test(key))) {
  for (const api of [dns.promises, dns.promises.Resolver.prototype]) api[name] = notFound;
  for (const api of [dns, dns.Resolver.prototype]) api[name] = (host, ...rest) => notFound(host).catch(rest.at(-1));
}
dns.promises.resolveSrv = async (name) =>
  name === '_etcd-server._tcp.member.test' ? [{ name: 'member.test', port: PORTS[0] }] : notFound(name);
dns.promises.lookup = lookup;
dns.lookup = (name, options, done = options) => {
  lookup(name, options).then((found) => done(null, found.address ?? found, found.family), done);
};
syncBuiltinESMExports();

function isOwn({ path, host, port }) {
  if (path) return `${resolve(path)}${sep}`.startsWith(`${process.cwd()}${sep}`);
  return Boolean(host) && (net.isIP(host) === 0 || LOOPBACK.includes(host)) && PORTS.includes(Number(port));
}

function confine(prototype, method) {
  const open = prototype[method];
  prototype[method] = function (...args) {
    const [target] = args.flat();
    if (isOwn(target)) return open.apply(this, args);
    writeSync(2, `unreserved address: ${method} ${target.path ?? `${target.host}:${target.port}`}\n`);
    process.exit(3);
  };
}
confine(net.Server.prototype, 'listen');
confine(net.Socket.prototype, 'connect');
