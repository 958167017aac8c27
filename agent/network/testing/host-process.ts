import { createInterface } from 'node:readline';
import { createNameServers } from '../../dns/index.ts';
import { openNetwork } from '../index.ts';
import { wireguardDeviceOf } from './lab.ts';

/**
 * One host of a test: the real network code in a process of its own, inside the host's network namespace. It takes calls as lines of JSON,
 * `{ id, call, args }`, and answers `{ id, result }` or `{ id, error }`.
 */

const [, , directory = ''] = process.argv;
const network = await openNetwork({
  stateDirectory: `${directory}/state`,
  runDirectory: `${directory}/run`,
  wireguardDevice: wireguardDeviceOf(directory),
  nameServers: createNameServers(),
  log: { warn: (details, message) => process.stderr.write(`${message} ${JSON.stringify(details)}\n`) },
});

interface Call {
  readonly id: number;
  readonly call: string;
  readonly args: readonly unknown[];
}

async function answer(line: string): Promise<void> {
  const { id, call, args }: Call = JSON.parse(line);
  const method: unknown = Reflect.get(network, call);
  try {
    const result: unknown = typeof method === 'function' ? await Reflect.apply(method, network, args) : undefined;
    process.stdout.write(`${JSON.stringify({ id, result })}\n`);
  } catch (error) {
    process.stdout.write(`${JSON.stringify({ id, error: error instanceof Error ? error.message : String(error) })}\n`);
  }
}

process.stdout.write(`${JSON.stringify({ id: 0, result: 'ready' })}\n`);
for await (const line of createInterface({ input: process.stdin })) void answer(line);
network.stop();
process.exit(0);
