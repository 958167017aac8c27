import {
  existsSync,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
  type Stats,
} from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { sleep, type Clock, type Log } from '../proto/base/index.ts';
import { lockedFileName } from '../proto/model/cluster/autolock.ts';
import { AppError } from '../proto/rpc/error.ts';
import type { AgentConfig } from './config.ts';
import { listen } from './engine-api/http/listen.ts';
import { followLinks, requestMountFor } from './host/index.ts';
import { socketPaths } from './socket-mounts.ts';

const pollMs = 1000;
/** The directories whose content the agent reads only when it starts. */
const stores = ['', 'agent', 'containers', 'images', 'volumes'];
/** The subdirectory that the agent does not wait for. Scheduled snapshots are often on a network share, and the node runs without them. */
const optionalDirectory = 'snapshots';

/** Resolves once all of the state directory is mounted. Until then, every API request fails with the reason, which `onWaiting` gets too. */
export async function waitForStateDisks(
  config: AgentConfig,
  clock: Clock,
  log: Log,
  onWaiting?: (message: string) => void,
): Promise<void> {
  let reason = explainMissingDisk(config.stateDirectory);
  if (reason === undefined) return;
  const message = (): string => `tsagent is waiting for its state directory: ${reason}`;
  const server = createServer((_, response) => {
    response.writeHead(503, { 'Content-Type': 'application/json', Connection: 'close' });
    response.end(JSON.stringify({ message: message() }));
  });
  mkdirSync(config.runDirectory, { recursive: true, mode: 0o755 });
  await listen(server, { kind: 'unix', path: socketPaths(config).agent }, config.socketGroup);
  // Write the reason to a file for tsctl too. Its cluster commands do not call the agent, and would otherwise suggest `cluster init`.
  const file = join(config.runDirectory, lockedFileName);
  for (let reported = ''; reason !== undefined; reason = explainMissingDisk(config.stateDirectory)) {
    if (reason !== reported) {
      log.warn(message());
      writeFileSync(file, message());
      onWaiting?.(message());
    }
    reported = reason;
    await sleep(clock, pollMs);
  }
  rmSync(file, { force: true });
  server.close().closeAllConnections();
}

function explainMissingDisk(directory: string): string | undefined {
  const explain = (path: string): string | undefined => {
    const isDangling = isLink(path) && !existsSync(path);
    const dangling = isDangling ? `${path} links to ${followLinks(path).at(-1)}, which does not exist` : undefined;
    return requestMountFor(path, { needsManual: true, except: optionalDirectory }) ?? dangling;
  };
  const entries = existsSync(directory)
    ? readdirSync(directory)
        .filter((name) => name !== optionalDirectory)
        .map((name) => join(directory, name))
    : [];
  return [directory, ...entries.filter(isLink)].map(explain).find(Boolean);
}

function isLink(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
}

/**
 * Calls `onReplaced` when a disk is mounted over the state or detached from it. The agent must then exit without saving anything,
 * because its memory describes other files. The directories stay open, so that a shutdown cannot unmount them under the agent.
 * Returns a function that checks at once, and starts to watch the directories that were created meanwhile.
 */
export function watchStateDisks(directory: string, clock: Clock, onReplaced: (error: Error) => void): () => void {
  const paths = stores.map((name) => join(directory, name));
  const opened = new Map<string, Stats>();
  const check = (): void => {
    for (const path of paths) {
      const [known, current] = [opened.get(path), statSync(path, { throwIfNoEntry: false })];
      if (known === undefined) {
        if (current !== undefined) opened.set(path, fstatSync(openSync(path, 'r')));
        continue;
      }
      if (known.dev !== current?.dev || known.ino !== current.ino)
        return onReplaced(new AppError('unavailable', `${path} was mounted, unmounted or replaced`));
    }
  };
  const poll = (): void => {
    check();
    clock.after(pollMs, poll, 'poll');
  };
  poll();
  return check;
}
