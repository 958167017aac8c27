import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

/** A real registry (Debian's docker-registry) on a free port of loopback. For tests only. */
export interface TestRegistry {
  /** `127.0.0.1:port` */
  readonly host: string;
  stop(): Promise<void>;
}

export interface TestRegistryOptions {
  /** Lines of an htpasswd file with bcrypt hashes; anonymous without. */
  readonly htpasswd?: string;
}

export async function startRegistry(directory: string, options: TestRegistryOptions = {}): Promise<TestRegistry> {
  mkdirSync(join(directory, 'data'), { recursive: true });
  const config = join(directory, 'config.yml');
  writeFileSync(config, configText(directory, options));
  const child = spawn('docker-registry', ['serve', config], { stdio: ['ignore', 'ignore', 'pipe'] });
  return { host: await listeningAddress(child), stop: () => stop(child) };
}

function configText(directory: string, { htpasswd }: TestRegistryOptions): string {
  const lines = [
    'version: 0.1',
    'log: {level: info, accesslog: {disabled: true}}',
    `storage: {filesystem: {rootdirectory: ${join(directory, 'data')}}, delete: {enabled: true}}`,
    'http: {addr: "127.0.0.1:0"}',
  ];
  if (htpasswd !== undefined) {
    writeFileSync(join(directory, 'htpasswd'), htpasswd);
    lines.push(`auth: {htpasswd: {realm: test, path: ${join(directory, 'htpasswd')}}}`);
  }
  return lines.join('\n');
}

/** The registry says in its log on which port it listens. */
async function listeningAddress(child: ChildProcess): Promise<string> {
  if (child.stderr === null) throw new Error('no log');
  const lines = createInterface(child.stderr);
  const text: string[] = [];
  for await (const line of lines) {
    text.push(line);
    const address = /listening on (127\.0\.0\.1:\d+)/.exec(line)?.[1];
    if (address === undefined) continue;
    child.stderr.resume();
    return address;
  }
  throw new Error(`docker-registry ended: ${text.join('\n')}`);
}

async function stop(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null) return;
  const exited = once(child, 'exit');
  child.kill('SIGKILL');
  await exited;
}
