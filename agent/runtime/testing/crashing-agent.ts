import { loadTestHost } from './test-host.ts';

/*
 * An agent that dies in the middle of its work: starts the containers it finds in the host's directory and a new one, then kills
 * itself at the moment named on the command line.
 */
const [directory = '', moment = ''] = process.argv.slice(2);
const host = loadTestHost(directory);
const runtime = await host.open();
const die = (): void => void process.kill(process.pid, 'SIGKILL');

runtime.subscribe(({ action }) => {
  if (action === moment) die();
});
const { id } = await runtime.create({
  name: 'survivor',
  image: 'busybox',
  command: ['sh', '-c', 'echo up; exec sleep 1000'],
});
const starting = runtime.start(id);
const delayMs = Number(moment);
if (!Number.isNaN(delayMs)) setTimeout(die, delayMs);
await starting;
setTimeout(die, 1000);
