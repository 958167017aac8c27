/** Finds the Compose projects that `stack import` has moved out of this host's Docker, and that Docker runs again. */
import { existsSync, readdirSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { DockerCopy } from '../../proto/gen/tallship/v1/DockerCopy.ts';
import { importStateDirectory } from '../../proto/model/data/import-steps.ts';
import { readTextIfReadable } from '../host/index.ts';

interface ListedContainer {
  readonly Names: readonly string[];
  readonly Labels: Readonly<Record<string, string>> | null;
}

const pidFiles = ['run/docker.pid', 'run/snap.docker/docker.pid'];
const timeoutMs = 10_000;

/** Throws if Docker runs, but does not answer. `root` is the root of the host's file system. */
export async function findDockerCopies(root = '/'): Promise<DockerCopy[]> {
  const stacks = importedStacks(join(root, importStateDirectory));
  // Ask only a daemon that runs, because systemd would start a stopped one for the request.
  if (stacks.length === 0 || !pidFiles.some((file) => namesProcess(join(root, file)))) return [];
  const running = await listRunning(join(root, 'run/docker.sock'));
  return stacks.flatMap((stack) => {
    const containers = running
      .filter(({ Labels }) => Labels?.['com.docker.compose.project'] === stack)
      // A container that others link to also has names such as `/web/db`.
      .flatMap(({ Names }) => Names.map((name) => name.slice(1)).filter((name) => !name.includes('/')));
    return containers.length === 0 ? [] : { stack, containers: containers.toSorted() };
  });
}

function namesProcess(pidFile: string): boolean {
  return existsSync(`/proc/${Number(readTextIfReadable(pidFile))}`);
}

function importedStacks(directory: string): string[] {
  return (existsSync(directory) ? readdirSync(directory) : [])
    .filter((name) => /^(deploying|done) /.test(readTextIfReadable(join(directory, name, 'phase')) ?? ''))
    .map((name) => decodeURIComponent(name));
}

async function listRunning(socketPath: string): Promise<ListedContainer[]> {
  const options = { socketPath, path: '/containers/json', agent: false, signal: AbortSignal.timeout(timeoutMs) };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(options, resolve).on('error', reject);
  });
  const body = await json(response);
  if (!Array.isArray(body)) throw new Error(`Docker answered with the status ${response.statusCode}`);
  return body as ListedContainer[];
}
