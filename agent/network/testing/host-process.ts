import { flushCompileCache } from 'node:module';
import { constants } from 'node:os';
import { createInterface } from 'node:readline';
import { systemClock, type Log } from '../../../proto/base/index.ts';
import type { Flow } from '../../../proto/model/health/telemetry.ts';
import { createNameServers } from '../../dns/index.ts';
import { KernelError, Netlink, type KernelRequest } from '../../host/index.ts';
import type { LabIngress, TestIngress } from '../../ingress/testing/lab-ingress.ts';
import type { FlowCollector } from '../../telemetry/flow-collector.ts';
import { openNetwork } from '../index.ts';
import { wireguardDeviceOf } from './lab.ts';

/**
 * One host of a test: the real network code in its own process, inside the host's network namespace. It reads calls as lines of JSON,
 * `{ id, call, args }`, and answers `{ id, result }` or `{ id, error }`.
 */

// Tests kill this process, and Node would write its compile cache only at an orderly exit.
flushCompileCache();
const [, , directory = ''] = process.argv;
// Tests put fake programs there.
process.env['PATH'] = `${directory}/bin:${process.env['PATH']}`;
const warnings: string[] = [];
const log: Pick<Log, 'warn'> = {
  warn: (details: unknown, message: string = '') => {
    warnings.push(message);
    process.stderr.write(`${message} ${JSON.stringify(details)}\n`);
  },
};
const network = await openNetwork({
  stateDirectory: `${directory}/state`,
  runDirectory: `${directory}/run`,
  wireguardDevice: wireguardDeviceOf(directory),
  nameServers: createNameServers(undefined, systemClock),
  clock: systemClock,
  log,
});

/** Makes the kernel answer as if it lacked a kind of qdisc or filter, by misspelling that kind in every request. */
function hideKind(kind: string): void {
  const apply: Netlink['apply'] = Reflect.get(Netlink.prototype, 'apply');
  const misspelled = ({ body, ...request }: KernelRequest): KernelRequest => ({
    ...request,
    body: Buffer.from(body.toString('latin1').replace(`${kind}\0`, `_${kind.slice(1)}\0`), 'latin1'),
  });
  Netlink.prototype.apply = function (this: Netlink, requests: readonly KernelRequest[]): ReturnType<Netlink['apply']> {
    return apply.call(this, requests.map(misspelled));
  };
}

/** Makes the kernel answer as if it lacked CONFIG_INET_DIAG_DESTROY. */
function refuseAborts(): void {
  const apply: Netlink['apply'] = Reflect.get(Netlink.prototype, 'apply');
  Netlink.prototype.apply = function (this: Netlink, requests: readonly KernelRequest[]): ReturnType<Netlink['apply']> {
    if (requests[0]?.action !== 'abort a connection') return apply.call(this, requests);
    return Promise.resolve(requests.map(({ action }) => new KernelError(action, constants.errno.EOPNOTSUPP)));
  };
}

let collector: FlowCollector | undefined;

/** Returns the flows since the previous call. A container's flows are counted from the first call after its start. */
async function collectFlows(): Promise<Flow[]> {
  const { FlowCollector } = await import('../../telemetry/flow-collector.ts');
  const view = network.model;
  const serviceOf = (id: string): string => view.sandboxes.get(id)?.request.containerName.split('.')[0] ?? '';
  collector ??= new FlowCollector({ view, serviceOf, clock: systemClock, log });
  for (const id of view.sandboxes.keys()) await collector.sync(id);
  return (await collector.collect(new Set())).flows;
}

/** Blocks the event loop, as an overloaded machine does. */
function stall(durationMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, durationMs);
}

let ingress: LabIngress | undefined;

async function setIngress(setup: TestIngress | null): Promise<void> {
  const { LabIngress } = await import('../../ingress/testing/lab-ingress.ts');
  await (ingress ??= new LabIngress(directory, network)).set(setup);
}

interface Call {
  readonly id: number;
  readonly call: string;
  readonly args: readonly unknown[];
}

async function answer(line: string): Promise<void> {
  const { id, call, args }: Call = JSON.parse(line);
  const target =
    [
      network,
      network.model,
      { warnings: () => warnings, hideKind, refuseAborts, collectFlows, setIngress, stall },
    ].find((each) => call in each) ?? {};
  const method: unknown = Reflect.get(target, call);
  try {
    const result: unknown = typeof method === 'function' ? await Reflect.apply(method, target, args) : undefined;
    process.stdout.write(`${JSON.stringify({ id, result })}\n`);
  } catch (error) {
    process.stdout.write(`${JSON.stringify({ id, error: error instanceof Error ? error.message : String(error) })}\n`);
  }
}

process.stdout.write(`${JSON.stringify({ id: 0, result: 'ready' })}\n`);
for await (const line of createInterface({ input: process.stdin })) void answer(line);
network.stop();
process.exit(0);
