/** A stack with a database and clients that write to it all the time, and record each row that the database has acknowledged. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse } from 'yaml';
import * as lab from '../../../deploy/lab/index.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { eventually, listServices, onHost, tsctl, type Cluster } from '../cluster.ts';
import { readPage } from '../guides/reader.ts';

export interface Engine {
  /** The database's service, without its image. */
  readonly service: Readonly<Record<string, unknown>>;
  readonly clientImage: string;
  /** A command that runs the statements on its standard input, as the application's user, on the host `$HOST`. */
  readonly client: string;
}

export const postgres: Engine = {
  service: {
    environment: { POSTGRES_USER: 'shop-owner', POSTGRES_DB: 'shop', POSTGRES_PASSWORD: 'secret://password' },
    volumes: ['data:/var/lib/postgresql/data'],
    // Without a host, this check also passes on the temporary server of the image's entrypoint.
    healthcheck: { test: 'pg_isready', interval: '1s', retries: 60 },
  },
  clientImage: 'postgres:15.14',
  client: 'PGPASSWORD=$PASSWORD psql -XqAt -v ON_ERROR_STOP=1 -h $HOST -U shop-owner shop',
};

/** The dump and restore labels that databases.md shows under a heading. */
export function documentedLabels(heading: string): Record<string, string> {
  const [, block = ''] =
    new RegExp(`^### ${heading}\n.*?\`\`\`yaml\n(.*?)\`\`\``, 'ms').exec(readPage('databases.md')) ?? [];
  return (parse(block) as { deploy: { labels: Record<string, string> } }).deploy.labels;
}

const commandTimeoutMs = 400_000;
let projectCount = 0;

export class Project {
  readonly name = `shop${(projectCount += 1)}`;
  /** The hosts share this directory with the machine that runs the test. */
  readonly directory = mkdtempSync(join(tmpdir(), 'tallship-database-'));
  readonly services: Record<string, Record<string, unknown>>;
  readonly volumes: Record<string, object> = { data: {} };
  readonly #cluster: Cluster;

  /** `web` depends on the database, so an upgrade stops it. Nothing shows that `stranger` is a client, so it keeps writing. */
  constructor(cluster: Cluster, engine: Engine, database: object) {
    this.#cluster = cluster;
    mkdirSync(join(this.directory, 'clients'));
    const writer = (name: string): Record<string, unknown> => ({
      image: engine.clientImage,
      command: ['sh', '/clients/write.sh', name],
      environment: { PASSWORD: 'secret://password' },
      volumes: [`${this.directory}/clients:/clients`],
      stop_signal: 'SIGTERM',
      deploy: { labels: { 'tallship.disposable': 'true' } },
    });
    this.services = {
      db: { ...engine.service, ...database },
      web: { ...writer('web'), depends_on: { db: { condition: 'service_healthy' } } },
      stranger: writer('stranger'),
    };
    this.write('password', 'a-secret');
    this.write('clients/sql.sh', `HOST=db; ${engine.client}`);
    this.write(
      'clients/write.sh',
      `trap 'touch /clients/$1.stopping; sleep 1; exit' TERM
      while sleep 0.3; do
        id=$(cat /proc/sys/kernel/random/uuid)
        ! echo "INSERT INTO orders (id) VALUES ('$id')" | sh /clients/sql.sh || echo $id >>/clients/$1.rows
      done`,
    );
  }

  write(path: string, text: string): void {
    writeFileSync(join(this.directory, path), text);
  }

  change(database: object): void {
    Object.assign(this.services['db'] ?? {}, database);
  }

  /** Runs `tsctl stack` in the project's directory. */
  async tryStack(command: string): Promise<{ code: number; output: string }> {
    const { name, services, volumes } = this;
    this.write(
      'compose.yaml',
      JSON.stringify({ name, services, volumes, secrets: { password: { file: 'password' } } }),
    );
    const script = ['sh', '-c', `cd ${this.directory}; tsctl stack ${command} 2>&1`];
    const { code, stdout } = await lab.execResult(this.#cluster.lab, 'h1', script, { timeoutMs: commandTimeoutMs });
    return { code, output: stdout };
  }

  async stack(command: string): Promise<string> {
    const { code, output } = await this.tryStack(command);
    assert.equal(code, 0, `stack ${command}: ${output}`);
    return output;
  }

  /** Runs a command that must fail, and returns its output with each run of white space as one space. */
  async failure(command: string): Promise<string> {
    const { code, output } = await this.tryStack(command);
    assert.notEqual(code, 0, `stack ${command}: ${output}`);
    return output.replaceAll(/\s+/g, ' ');
  }

  /** Runs a shell command in a service's container, and returns its standard output. */
  async exec(service: string, script: string, input = ''): Promise<string> {
    const command = ['tsctl', 'stack', 'exec', '-T', '-p', this.name, service, 'sh', '-c', script];
    return (await onHost(this.#cluster, 'h1', command, { input })).trim();
  }

  sql(statements: string): Promise<string> {
    return this.exec('web', 'sh /clients/sql.sh', statements);
  }

  /** Deploys the stack, and waits until its clients write. */
  async start(): Promise<void> {
    await this.stack('deploy');
    const create = 'CREATE TABLE IF NOT EXISTS orders (id varchar(36) PRIMARY KEY)';
    await eventually('the table exists', () => this.sql(create).then(() => true));
    await this.#untilClientsWrite();
  }

  /** Checks that this version serves the clients, and that it has every row of `acknowledged`, by default all rows so far. */
  async assertServes(version: RegExp, acknowledged?: readonly string[]): Promise<void> {
    await this.#untilClientsWrite();
    const expected = acknowledged ?? this.acknowledged();
    const [running = '', ...rows] = (await this.sql('SELECT version(); SELECT id FROM orders')).split('\n');
    assert.match(running, version);
    assert.deepEqual([...new Set(expected).difference(new Set(rows))], [], 'acknowledged rows are lost');
  }

  acknowledged(clients = ['web', 'stranger']): string[] {
    return clients
      .map((client) => join(this.directory, `clients/${client}.rows`))
      .flatMap((path) => (existsSync(path) ? (readFileSync(path, 'utf8').match(/^.{36}$/gm) ?? []) : []));
  }

  async #untilClientsWrite(): Promise<void> {
    for (const [client, count] of ['web', 'stranger'].map((one) => [one, this.acknowledged([one]).length] as const))
      await eventually(`${client} writes`, async () => this.acknowledged([client]).length > count);
  }

  /** Waits until no temporary service, volume, staging directory or journal of a restore is left. */
  async assertClean(): Promise<void> {
    const find = String.raw`cd /var/lib/tallship; find volumes restores pool -maxdepth 2 2>/dev/null | grep -E '/(\.tallship-)?restore-|^restores/' || true`;
    await eventually('nothing temporary is left', async () => {
      const services = (await listServices(this.#cluster)).map(({ spec }) => spec.name);
      const paths = await Promise.all(
        this.#cluster.hosts.map((host) => onHost(this.#cluster, host, ['sh', '-c', find])),
      );
      assert.deepEqual([...services.filter((name) => name.startsWith('restore-')), ...paths.filter(Boolean)], []);
      return true;
    });
  }

  /** Waits until the volume's standby copy is from after this call. */
  async untilReplicated(): Promise<void> {
    const sinceMs = Date.now();
    await eventually('the standby copy is current', async () => {
      const copies = JSON.parse(
        await tsctl(this.#cluster, ['volume', 'ls', '--cluster', '-o', 'json']),
      ) as VolumeCopy[];
      const { protection } = { ...copies.find((copy) => copy.source === `${this.name}_data` && copy.protection) };
      return protection?.standbys.some((one) => one.error === '' && (one.takenAtMs ?? 0) > sinceMs) === true;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.tryStack('rm --volumes');
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Deploys a migration job that destroys data. Returns the rows that were acknowledged before it. */
export async function deployMigration(project: Project): Promise<string[]> {
  await project.sql('CREATE TABLE customers AS SELECT generate_series(1, 1000) AS id');
  const before = project.acknowledged();
  project.write('clients/migrate.sh', "echo 'DROP TABLE customers; TRUNCATE orders' | sh /clients/sql.sh");
  const { web = {} } = project.services;
  project.services['migrate'] = { ...web, command: ['sh', '/clients/migrate.sh'], restart: 'no' };
  project.services['web'] = { ...web, depends_on: { migrate: { condition: 'service_completed_successfully' } } };
  const output = await project.stack('deploy');
  // The plan promises the checkpoint, and a later line says if the deploy has given it up.
  assert.match(output, new RegExp(`\\+ checkpoint of volume ${project.name}_data`));
  assert.doesNotMatch(output, /no\s+checkpoint\s+of\s+volume/);
  await assert.rejects(project.sql('TABLE customers'), /does not exist/);
  return before;
}

export async function undoMigration(project: Project, version: RegExp): Promise<void> {
  const before = await deployMigration(project);
  await project.stack('rollback --with-data --force');
  await assertUndone(project, version, before);
}

export async function assertUndone(project: Project, version: RegExp, before: readonly string[]): Promise<void> {
  await project.assertServes(version, before);
  assert.equal(await project.sql('SELECT count(*) FROM customers'), '1000');
  await project.assertClean();
}
