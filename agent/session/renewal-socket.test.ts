import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { createLog, systemClock } from '../../proto/base/index.ts';
import type { Credentials } from '../../proto/rpc/index.ts';
import { createRoot, createSigningRequest, issueCertificate } from '../../proto/rpc/tls/certificates.ts';
import { TransferPort } from './transfer-port.ts';

const host = '127.0.0.1';
const log = createLog({ component: 'test', level: 'silent' });
const [root, otherRoot] = [await createRoot('c1', Date.now()), await createRoot('c2', Date.now())];

async function issue(nodeId: string, role: 'worker' | 'operator' = 'worker', issuer = root): Promise<Credentials> {
  const { key, signingRequest } = await createSigningRequest();
  const subject = { nodeId, role, clusterId: 'c1', nowMs: Date.now(), lifetimeMs: 3600_000 };
  return {
    key,
    certificate: await issueCertificate({ root: issuer, signingRequest, ...subject }),
    root: root.certificate,
  };
}

/** Starts the node `standby`, on a port that another program has had until now. */
async function start(t: TestContext) {
  const taken = createServer().listen(0, host);
  await once(taken, 'listening');
  const bind = { host, port: (taken.address() as AddressInfo).port };
  const standby = { credentials: await issue('standby'), agrees: true, askedBy: [] as string[] };
  const port = new TransferPort({ credentials: () => standby.credentials, clock: systemClock, log, bind });
  const renews = (ownerId: string) => standby.askedBy.push(ownerId) > 0 && standby.agrees;
  port.serveRenewals(renews);
  await issue('anyone');
  await once(taken.close(), 'close');
  port.serveRenewals(renews);
  t.after(() => port.stopRenewals());
  const ask = async (issued: Promise<Credentials>, nodeId = 'standby') => {
    const credentials = await issued;
    const owner = new TransferPort({ credentials: () => credentials, clock: systemClock, log, bind });
    return owner.requestRenewal({ nodeId, address: host }, t.signal);
  };
  return { standby, port, ask };
}

test('a standby renews for the node that the certificate names, until it refuses or stops', async (t) => {
  const { standby, port, ask } = await start(t);
  await ask(issue('owner'));
  standby.agrees = false;
  await assert.rejects(ask(issue('owner')));
  assert.deepEqual(standby.askedBy, ['owner', 'owner']);
  port.stopRenewals();
  await assert.rejects(ask(issue('owner')), /ECONNREFUSED/);
});

test('only nodes of the cluster get a renewal, and only from the standby that they name', async (t) => {
  const { standby, ask } = await start(t);
  await assert.rejects(ask(issue('owner', 'operator')));
  await assert.rejects(ask(issue('owner', 'worker', otherRoot)));
  assert.deepEqual(standby.askedBy, []);
  await assert.rejects(ask(issue('owner'), 'former'), /another node answers/);
});

test('a standby answers with its present certificate and roots', async (t) => {
  const { standby, ask } = await start(t);
  await ask(issue('owner'));
  const rotated = async (nodeId: string) => ({
    ...(await issue(nodeId, 'worker', otherRoot)),
    root: otherRoot.certificate,
  });
  standby.credentials = await rotated('standby');
  await ask(rotated('owner'));
  assert.deepEqual(standby.askedBy, ['owner', 'owner']);
});
