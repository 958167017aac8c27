import { glob, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { exec, initOf, mainAddress, until } from '../../deploy/lab/index.ts';
import type { Lab } from '../../deploy/lab/index.ts';
import type { ManagerConfig } from '../../manager/config.ts';
import { connect, type Client, type Credentials } from '../../proto/rpc/index.ts';

/** Room for a manager's log and snapshots, on a disk of its own that can be filled. */
const diskSize = '160m';
const readyTimeoutMs = 120_000;

export interface Placed {
  readonly lab: Lab;
  readonly host: string;
  readonly nodeId: string;
  readonly credentials: Credentials;
}

/** Debian's libfaketime, for programs with threads: it moves the clock of one process. */
async function findClockLibrary(): Promise<string> {
  for await (const path of glob('/usr/lib/*/faketime/libfaketimeMT.so.1')) return path;
  throw new Error('libfaketime is not installed: deploy/install-packages lab');
}

/** A real tsmanager on a lab host, without an agent. */
export class Manager {
  readonly host: string;
  readonly nodeId: string;
  readonly address: string;
  readonly control: Client<'Control'>;
  readonly authority: Client<'CertificateAuthority'>;
  /** Where its Raft log can be read from outside the host. */
  readonly raftDirectory: string;
  readonly #lab: Lab;

  private constructor({ lab, host, nodeId }: Placed, root: string) {
    this.#lab = lab;
    this.host = host;
    this.nodeId = nodeId;
    this.address = `${mainAddress(host)}:2377`;
    const address = `unix:${root}/run/tallship/manager.sock`;
    this.control = connect('Control', { address });
    this.authority = connect('CertificateAuthority', { address });
    this.raftDirectory = `${root}/var/lib/tallship/manager/raft`;
  }

  /** Starts it on a bare host; resolves when it is ready. */
  static async start(placed: Placed, how: Pick<ManagerConfig, 'mode' | 'join' | 'init'>): Promise<Manager> {
    const { lab, host, nodeId, credentials } = placed;
    const manager = new Manager(placed, `/proc/${await initOf(lab, host)}/root`);
    const state = '/var/lib/tallship/manager';
    await exec(lab, host, ['sh', '-ec', `mkdir -p ${state}; mount -t tmpfs -o size=${diskSize} tmpfs ${state}`]);
    await mkdir(manager.#folder, { recursive: true });
    const files = { 'node.crt': credentials.certificate, 'node.key': credentials.key, 'root.crt': credentials.root };
    for (const [name, text] of Object.entries(files)) await manager.#write(name, text);
    const config: ManagerConfig = {
      nodeId,
      hostname: host,
      advertiseAddress: manager.address,
      listenAddress: '0.0.0.0:2377',
      socket: '/run/tallship/manager.sock',
      stateDirectory: state,
      busDirectory: '/var/lib/tallship/bus',
      certificateFile: join(manager.#folder, 'node.crt'),
      keyFile: join(manager.#folder, 'node.key'),
      rootFile: join(manager.#folder, 'root.crt'),
      mode: 'restart',
    };
    await manager.#write('manager.json', JSON.stringify({ ...config, ...how }));
    await manager.moveClock(0);
    const keep = [join(import.meta.dirname, 'keep'), manager.#folder, manager.log, await findClockLibrary()];
    await exec(lab, host, ['sh', '-c', 'setsid sh "$@" </dev/null >/dev/null 2>&1 &', 'sh', ...keep]);
    await until(
      `the manager on ${host} is ready`,
      async () => ((await manager.readLog()).includes('ready\n') ? true : undefined),
      {
        timeoutMs: readyTimeoutMs,
      },
    );
    await manager.#write('manager.json', JSON.stringify(config));
    return manager;
  }

  get log(): string {
    return join(this.#lab.root, this.host, 'log/manager.log');
  }

  /** The same path inside and outside the host. */
  get #folder(): string {
    return join(this.#lab.root, this.host, 'tsmanager');
  }

  async #write(name: string, text: string): Promise<void> {
    await writeFile(join(this.#folder, name), text, { mode: 0o600 });
  }

  async readLog(): Promise<string> {
    return readFile(this.log, 'utf8').catch(() => '');
  }

  /** Sends a signal to the process that runs now; one that has just ended needs none. */
  async signal(name: 'KILL' | 'STOP' | 'CONT'): Promise<void> {
    await this.run(`kill -${name} $(cat ${this.#folder}/pid) || true`);
  }

  /** Runs a shell script on its host. */
  async run(script: string): Promise<void> {
    await exec(this.#lab, this.host, ['sh', '-c', script]);
  }

  /** Its clock is so many seconds ahead of the machine's from now on. */
  async moveClock(seconds: number): Promise<void> {
    await this.#write('clock', `${seconds < 0 ? '' : '+'}${seconds}\n`);
  }

  close(): void {
    this.control.close();
    this.authority.close();
  }
}
