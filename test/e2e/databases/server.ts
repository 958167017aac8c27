/** A real PostgreSQL that the stand-in image's entrypoint starts without a container, in network and mount namespaces of its own. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { dumpAndLoad } from '../../../manager/backups/restore/upgrade.ts';
import type { DumpEnd } from '../../../proto/gen/tallship/v1/DumpEnd.ts';
import { AppError, decode, encode } from '../../../proto/rpc/index.ts';
import { postgisInitScript, postgisPrefix, postgresPrefix } from './images.ts';

const nobody = 65534;
/** Not a loopback address, which the image trusts without a password. */
const address = '192.0.2.1';

export class Server {
  readonly #directory = mkdtempSync('/var/tmp/tallship-postgres-');
  /** The directory that stands for the server's volume. */
  readonly volume = join(this.#directory, 'volume');
  readonly #image: string;
  readonly #env: Record<string, string>;
  #process: ChildProcess | undefined;

  /** `$VOLUME` in a variable stands for `volume`. */
  constructor(image: string, variables: Readonly<Record<string, string>> = {}) {
    const major = Number(/:(\d+)/.exec(image)?.[1]);
    const isPostgis = image.startsWith('postgis/');
    const prefix = isPostgis || major === 13 ? postgisPrefix(major) : postgresPrefix(major);
    const script = join(this.#directory, 'postgis.sh');
    chmodSync(this.#directory, 0o755);
    copyFileSync(postgisInitScript, script);
    mkdirSync(this.volume, 0o700);
    chownSync(this.volume, nobody, nobody);
    const env = {
      PATH: `${prefix}/bin:/usr/sbin:/usr/bin:/sbin:/bin`,
      PGDATA: '$VOLUME',
      PG_VERSION: String(major),
      POSTGRES_DB: 'shop',
      POSTGRES_PASSWORD: 'secret',
      IMAGE_INIT_SCRIPTS: isPostgis ? script : '',
      ...variables,
    };
    this.#image = image;
    this.#env = Object.fromEntries(
      Object.entries(env).map(([name, value]) => [name, value.replace('$VOLUME', this.volume)]),
    );
  }

  async start(): Promise<this> {
    const entrypoint = readFileSync(join(import.meta.dirname, 'postgres/bin/docker-entrypoint.sh'), 'utf8');
    const setup = `for path in /tmp /var/lib/postgresql; do [ ! -d $path ] || mount -t tmpfs none $path; done
      ip link set lo up; ip address add ${address} dev lo
      exec setpriv --reuid ${nobody} --regid ${nobody} --clear-groups --pdeathsig KILL sh -c "$0" entrypoint postgres -c fsync=off`;
    const child = spawn('unshare', ['--net', '--mount', 'sh', '-ec', setup, entrypoint], {
      env: this.#env,
      cwd: '/',
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#process = child;
    let log = '';
    await new Promise<void>((resolve, reject) => {
      child.stderr.on('data', (data: Buffer) => {
        log += data.toString();
        if (/listening on IPv4.*ready to accept connections/s.test(log)) resolve();
      });
      child.on('exit', () => reject(new Error(log)));
    });
    return this;
  }

  /** Runs a command as root beside the server, and throws as an agent does if it fails. */
  exec(command: readonly string[], input: Buffer | string = ''): Buffer {
    const enter = ['-t', String(this.#process?.pid), '--net', '--mount'];
    const { status, stdout, stderr } = spawnSync('nsenter', [...enter, ...command], {
      env: this.#env,
      input,
      maxBuffer: 1 << 28,
    });
    if (status !== 0) throw new AppError('failedPrecondition', `exited with ${status}: ${String(stderr)}`);
    return stdout;
  }

  sh(script: string, input = ''): string {
    return this.exec(['sh', '-c', script], input).toString().trim();
  }

  /** Runs statements as a client on another host, which must give the role's password. */
  sql(statements: string, { role = 'postgres', password = 'secret', database = 'shop' } = {}): string {
    return this.sh(
      `PGPASSWORD=${password} psql -XAtqw -v ON_ERROR_STOP=1 -h ${address} -U ${role} ${database}`,
      statements,
    );
  }

  /** This server as one end of an upgrade. */
  end(labels: Record<string, string> = {}): DumpEnd {
    const env = Object.entries(this.#env).map((entry) => entry.join('='));
    const spec = { name: 'db', labels, task: { container: { image: this.#image, env } } };
    return decode('DumpEnd', encode('DumpEnd', { spec, mounts: [{ source: 'data', target: this.volume }] }));
  }

  /** Runs the managers' upgrade from this server to another, with the built-in commands or with those of labels. */
  upgradeTo(next: Server, commands?: Readonly<Record<'dump' | 'load', string>>): Promise<void> {
    const labels = commands && { 'tallship.backup.dump': commands.dump, 'tallship.backup.restore': commands.load };
    return dumpAndLoad(
      { nodeId: '', from: this.end(), to: next.end(labels) },
      {
        start: async (end) => end,
        run: async (step) => {
          const output = (step.dump.taskId === 'from' ? this : next).exec(step.dump.command);
          if (output.length === 0) throw new AppError('failedPrecondition', 'wrote nothing to its standard output');
          if (step.type === 'pipe') next.exec(step.command, output);
          return { output: output.toString() };
        },
      },
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#process?.kill('SIGQUIT')) await once(this.#process, 'exit');
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
