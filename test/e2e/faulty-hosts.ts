import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import { deploy, eventually, onHost, openOwnCluster, tolerateStalls, tryTsctl, tsctl } from './cluster.ts';
import type { Cluster } from './cluster.ts';

/*
 * Two hosts for tests that plant faults, and check that the agents repair them or report them to `tsctl status` without being asked. Both
 * services run on h2. `f_web` has a domain and publishes port 8107. `f_quiet` publishes port 8108, gets no visitors, and logs every connection.
 */
export let cluster: Cluster;
const h1 = lab.mainAddress('h1');
export const h2 = lab.mainAddress('h2');
/** An agent needs up to two minutes to confirm a fault. */
const confirmMsMax = 200_000;

export const shell = (host: string, script: string): Promise<string> => onHost(cluster, host, ['sh', '-ec', script]);
const get = (address: string): string => `curl -fsm 2 -o /dev/null -H 'Host: web.test' http://${address}/sh`;
export const visit = (address: string): Promise<unknown> => shell('router', `${get(address)} || true`);
/** Prints the PIDs of the proxy's processes in the host's own PID namespace. */
export const proxyPids = `grep -las '/ingress/haproxy[.]cfg' /proc/[0-9]*/cmdline | cut -d / -f 3`;

async function listed(): Promise<string[]> {
  const { stdout } = await tryTsctl(cluster, ['status', '--all', '-o', 'json']);
  return (JSON.parse(stdout) as OpenProblem[])
    // The lab's hosts share the disk and the memory of the machine that runs the test, which may be short of either.
    .filter(({ kind }) => !['disk-filling', 'bind-filling', 'memory-low'].includes(kind))
    .map(({ severity, kind, title, cause }) => `${severity} ${kind}: ${title}: ${cause}`);
}

/** Waits until the list has all of `expected`, and nothing else but `allowed`. */
export async function expectListed(
  t: TestContext,
  expected: readonly RegExp[],
  { allowed = /^$/, meanwhile }: { allowed?: RegExp; meanwhile?: () => Promise<unknown> } = {},
): Promise<void> {
  const startMs = performance.now();
  const holds = async (): Promise<boolean> => {
    await meanwhile?.();
    const lines = await listed();
    const missing = expected.filter((pattern) => !lines.some((line) => pattern.test(line)));
    const others = lines.filter((line) => ![...expected, allowed].some((pattern) => pattern.test(line)));
    assert.deepEqual({ missing, others }, { missing: [], others: [] });
    t.diagnostic(`${Math.round((performance.now() - startMs) / 1000)} s: ${lines.join('\n') || 'nothing is listed'}`);
    return true;
  };
  await eventually('the list matches', holds, confirmMsMax);
}

export function served(): Promise<void> {
  const script = [h1, h2, `${h1}:8107`, `${h2}:8107`].map(get).join('; ');
  return eventually('visitors are served on both hosts', async () => (await shell('router', script)) === '');
}

export async function plant(t: TestContext, host: string, inject: string, undo: string): Promise<void> {
  await shell(host, inject);
  t.after(() => shell(host, undo));
}

export const plantRule = (t: TestContext, host: string, rule: string): Promise<void> =>
  plant(t, host, `iptables -I ${rule}`, `iptables -D ${rule}`);

/** Starts the hosts. Only h1 runs a proxy, until h2 gets the label `edge=true`. */
export async function start(name: string): Promise<void> {
  cluster = await openOwnCluster(name, { hostCount: 2, managerCount: 1 });
  await tolerateStalls(cluster);
  const image = await pushImage(cluster.lab, { name: 'test/faults:1', programs: [], command: ['sh'] });
  await tsctl(cluster, ['node', 'update', '--label-add', 'edge=true', 'h1']);
  await tsctl(cluster, ['ingress', 'configure', '--constraint', 'node.labels.edge==true']);
  const common = { image, init: true, deploy: { placement: { constraints: ['node.hostname == h2'] } } };
  const labels = { 'tallship.domain': 'web.test', 'tallship.domain.port': '80', 'tallship.domain.https': 'off' };
  const logger = ['busybox', 'nc', '-ll', '-p', '80', '-e', 'sh', '-c', 'echo connected >&2'];
  await deploy(cluster, 'f', {
    services: {
      web: { ...common, command: ['busybox', 'httpd', '-f', '-p', '80', '-h', '/bin'], ports: ['8107:80'], labels },
      quiet: { ...common, command: logger, ports: ['8108:80'] },
    },
  });
}

export const stop = (): Promise<void> => lab.down(cluster.lab);
