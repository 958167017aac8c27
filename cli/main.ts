import process from 'node:process';
import { setProcessName } from '../proto/base/process-name.ts';
import { settingsOf } from './client/settings.ts';
import type { Io } from './io.ts';

setProcessName('tsctl');

const interrupted = new AbortController();
const giveUp = (): void => interrupted.abort();
let onSignal: (signal: NodeJS.Signals) => void = giveUp;
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const) process.on(signal, () => onSignal(signal));

// A reader that has seen enough (`| head`) is no error.
process.stdout.on('error', () => process.exit(0));

const io: Io = {
  // Node opens each stream when it is first asked for; most commands read no input.
  get stdin() {
    return process.stdin;
  },
  get stdout() {
    return process.stdout;
  },
  get stderr() {
    return process.stderr;
  },
  env: process.env,
  cwd: process.cwd(),
  signal: interrupted.signal,
  takeSignals: (handler) => {
    onSignal = handler;
    return () => {
      onSignal = giveUp;
    };
  },
};
const args = process.argv.slice(2);

if (args.length === 1 && args[0] === 'version') {
  const { printVersion } = await import('./quick-version.ts');
  process.exitCode = await printVersion(io, settingsOf(io).agentSocket);
} else {
  const { run } = await import('./run.ts');
  const code = await run(args, io);
  // What a slow reader has not taken yet would be lost with the process.
  await Promise.all([process.stdout, process.stderr].map((stream) => new Promise((taken) => stream.write('', taken))));
  // Not by running dry: a connection that somebody forgot must not keep the user waiting.
  process.exit(code);
}
