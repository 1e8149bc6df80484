// Node has its own OpenSSL, which must not get mixed up with that of the library.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Redis } from 'ioredis';
import { PATIENCE, PATIENT_TIMEOUT, client, startServer } from './support.mjs';

execFileSync(
  'openssl',
  [
    'req',
    '-x509',
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:P-256',
    '-nodes',
    '-subj',
    '/CN=test',
    '-addext',
    'subjectAltName=IP:127.0.0.1',
    '-keyout',
    'key.pem',
    '-out',
    'cert.pem',
  ],
  { stdio: 'pipe' },
);
const [cert, key] = ['cert.pem', 'key.pem'].map((file) => readFileSync(file));
const { port } = await startServer((port) => [
  '--port',
  0,
  '--tls-port',
  port,
  '--tls-cert-file',
  'cert.pem',
  '--tls-key-file',
  'key.pem',
  '--tls-ca-cert-file',
  'cert.pem',
]);
const nodes = [`rediss://127.0.0.1:${port}`];
const config = {
  nodes,
  newInstallation: true,
  connectTimeout: '20s',
  commandTimeout: PATIENT_TIMEOUT,
};

test("locks work through TLS, at the same time as Node's own TLS", async (t) => {
  const tls = { ca: cert, cert, key };
  const redis = new Redis(nodes[0], { tls });
  t.after(() => redis.disconnect());
  await redis.ping();
  const locks = client(t, { ...config, tls });
  await Promise.all(
    Array.from({ length: 50 }, (_, i) =>
      locks.using(`tls:${i}`, { wait: PATIENCE }, async () => {
        assert.equal(await redis.exists(`lock:tls:${i}`), 1);
      }),
    ),
  );
});

test('a certificate that is not trusted is refused', async (t) => {
  await assert.rejects(client(t, { ...config, tls: { cert, key } }).acquire('a'), /certificate/);
});

test('the CAs of NODE_EXTRA_CA_CERTS are trusted', async (t) => {
  process.env.NODE_EXTRA_CA_CERTS = 'cert.pem';
  t.after(() => delete process.env.NODE_EXTRA_CA_CERTS);
  await assert.doesNotReject(client(t, { ...config, tls: { cert, key } }).ready());
});
