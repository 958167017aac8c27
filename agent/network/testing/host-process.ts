import { createInterface } from 'node:readline';
import { systemClock } from '../../../proto/base/index.ts';
import { createNameServers } from '../../dns/index.ts';
import { Netlink, type KernelRequest } from '../../host/index.ts';
import { openNetwork } from '../index.ts';
import { wireguardDeviceOf } from './lab.ts';

/**
 * One host of a test: the real network code in its own process, inside the host's network namespace. It reads calls as lines of JSON,
 * `{ id, call, args }`, and answers `{ id, result }` or `{ id, error }`.
 */

const [, , directory = ''] = process.argv;
// Tests put fake programs there.
process.env['PATH'] = `${directory}/bin:${process.env['PATH']}`;
const warnings: string[] = [];
const network = await openNetwork({
  stateDirectory: `${directory}/state`,
  runDirectory: `${directory}/run`,
  wireguardDevice: wireguardDeviceOf(directory),
  nameServers: createNameServers(undefined, systemClock),
  clock: systemClock,
  log: {
    warn: (details, message) => {
      warnings.push(message);
      process.stderr.write(`${message} ${JSON.stringify(details)}\n`);
    },
  },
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

interface Call {
  readonly id: number;
  readonly call: string;
  readonly args: readonly unknown[];
}

async function answer(line: string): Promise<void> {
  const { id, call, args }: Call = JSON.parse(line);
  const target = [network, network.model, { warnings: () => warnings, hideKind }].find((each) => call in each) ?? {};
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
