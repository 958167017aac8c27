/** Finds the Compose projects that `stack import` has moved out of this host's Docker, and that Docker runs again. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { DockerCopy } from '../../proto/gen/tallship/v1/DockerCopy.ts';
import { Transport } from '../../proto/http/transport.ts';
import { importedStacks, readTextIfReadable } from '../host/index.ts';

interface ListedContainer {
  readonly Names: readonly string[];
  readonly State: string;
  readonly Labels: Readonly<Record<string, string>> | null;
}

const pidFiles = ['run/docker.pid', 'run/snap.docker/docker.pid'];
const idleMs = 10_000;

/** Throws if Docker runs, but does not answer. `root` is the root of the host's file system. */
export async function findDockerCopies(root = '/'): Promise<DockerCopy[]> {
  const stacks = importedStacks(root);
  // Ask only a daemon that runs, because systemd would start a stopped one for the request.
  if (stacks.length === 0 || !pidFiles.some((file) => namesProcess(join(root, file)))) return [];
  const all = await listContainers(join(root, 'run/docker.sock'));
  return stacks.flatMap((stack) => {
    const own = all.filter(({ Labels }) => Labels?.['com.docker.compose.project'] === stack);
    // A container that others link to also has names such as `/web/db`.
    const names = own.flatMap(({ Names }) => Names.map((name) => name.slice(1)).filter((name) => !name.includes('/')));
    const isRunning = own.some(({ State }) => State === 'running' || State === 'restarting');
    return isRunning ? { stack, containers: names.toSorted() } : [];
  });
}

function namesProcess(pidFile: string): boolean {
  return existsSync(`/proc/${Number(readTextIfReadable(pidFile))}`);
}

async function listContainers(socketPath: string): Promise<ListedContainer[]> {
  const transport = new Transport({}, true);
  try {
    const url = new URL('http://docker/containers/json?all=1');
    const { status, body } = await transport.send({ method: 'GET', url, socketPath, idleMs });
    if (status !== 200) throw new Error(`Docker answered with the status ${status}`);
    return (await json(body)) as ListedContainer[];
  } finally {
    transport.close();
  }
}
