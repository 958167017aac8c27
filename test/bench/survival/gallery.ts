/** The project in `gallery` on three managers with systemd and default settings, behind a load balancer. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { ImageRecipe } from '../../../deploy/stacks/make-image.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import type { Task } from '../../../proto/model/index.ts';
import { baseImageOf, publish } from '../../apps/stand-ins.ts';
import { eventually, type Node } from '../../e2e/cluster.ts';
import { nginxImage } from '../../e2e/compose-project/images.ts';
import { pgbenchImage } from '../../e2e/pgbench-image.ts';
import { startAuthority, startBalancer, startRegistry, useRegistry } from '../../e2e/reboots/external-services.ts';
import { visit } from '../../e2e/reboots/traffic.ts';
import type { SystemdHosts } from '../../e2e/systemd-hosts.ts';

/** Which of the leader and the database a host has. The host that has neither runs nginx, the app and Redis. */
export const roles = ['leader', 'database', 'both', 'neither'] as const;
export type Role = (typeof roles)[number];

export interface Target {
  readonly host: string;
  /** A host that exchanges the project's requests with it, if any does. */
  readonly peer: string;
}

const source = join(import.meta.dirname, 'gallery');
const settleMsMax = 300_000;
const redisImage: ImageRecipe = {
  name: 'library/redis:latest',
  programs: ['/usr/bin/redis-server'],
  command: ['redis-server', '--dir', '/data', '--protected-mode', 'no'],
  exposedPorts: ['6379/tcp'],
};

export class Gallery {
  readonly #hosts: SystemdHosts;

  constructor(hosts: SystemdHosts) {
    this.#hosts = hosts;
  }

  async start(): Promise<void> {
    const hosts = this.#hosts;
    await hosts.up();
    // The official image asks for PostgreSQL's fast shutdown, which does not wait for clients to disconnect.
    const images = [{ ...pgbenchImage(), stopSignal: 'SIGINT' }, nginxImage, redisImage];
    await Promise.all([hosts.formCluster(), startRegistry(hosts, images)]);
    await Promise.all(hosts.names.map((host) => useRegistry(hosts, host)));
    await Promise.all([startAuthority(hosts), publish(hosts, baseImageOf(source), '1')]);
    cpSync(source, join(hosts.home, 'gallery'), { recursive: true });
    await this.#tsctl('compose up -d');
    await this.#inDatabase('', 'pgbench -iq -s 5');
    await startBalancer(hosts);
  }

  /** Waits until all hosts are back, every volume has its copy, and the site answers. */
  async settle(): Promise<void> {
    const isSettled = async (): Promise<boolean> => {
      const nodes = await this.#list<Node>('node ls');
      assert.ok(
        nodes.every(({ status, manager }) => status.state === 'READY' && manager?.reachability !== 'UNREACHABLE'),
      );
      for (const { protection } of await this.#volumes())
        assert.ok(protection?.error === '' && protection.standbys.some(({ takenAtMs, error }) => takenAtMs && !error));
      return (await visit(this.#hosts.home, '/pictures')).startsWith('200 ');
    };
    await eventually('the cluster has settled', isSettled, settleMsMax);
  }

  /** Moves the volumes so that a host has the role. The app never shares a host with the leader or the database. */
  async arrange(role: Role): Promise<Target> {
    const leader = await this.leader();
    const owners = new Map((await this.#volumes()).map(({ source: name, hostname }) => [name, hostname]));
    const followers = this.#hosts.names.filter((name) => name !== leader);
    const [one = '', app = ''] = followers[0] === owners.get('gallery_uploads') ? followers.toReversed() : followers;
    const database = role === 'both' ? leader : one;
    for (const [name, host] of Object.entries({ gallery_data: database, gallery_uploads: app, gallery_jobs: app }))
      if (owners.get(name) !== host) await this.#tsctl(`volume move ${name} ${host}`);
    await this.settle();
    if (role === 'neither') return { host: app, peer: database };
    return { host: role === 'leader' ? leader : database, peer: app };
  }

  async leader(): Promise<string> {
    const nodes = await this.#list<Node>('node ls');
    return nodes.find(({ manager }) => manager?.leader)?.description.hostname ?? assert.fail('no leader');
  }

  /** Waits until the database runs. */
  async databaseTaskId(): Promise<string> {
    let taskId: string | undefined;
    const isRunning = async (): Promise<boolean> => {
      const tasks = await this.#list<Task>('service ps gallery_db');
      taskId = tasks.find(({ desiredState, status }) => desiredState === 'RUNNING' && status.state === 'RUNNING')?.id;
      return taskId !== undefined;
    };
    await eventually('the database runs', isRunning, settleMsMax);
    return taskId ?? '';
  }

  /** Lets pgbench write as fast as it can, until `stopLoad` or the end of the database's container. */
  async startLoad(): Promise<void> {
    await this.#inDatabase('-d', 'pgbench -n -c 4 -T 3600');
  }

  async stopLoad(): Promise<void> {
    await this.#inDatabase('', "sh -c 'killall pgbench || true'");
  }

  #inDatabase(flags: string, command: string): Promise<string> {
    return this.#tsctl(`compose exec -T ${flags} -e PGHOST=/tmp -e PGUSER=postgres db ${command}`);
  }

  async #volumes(): Promise<VolumeCopy[]> {
    const copies = await this.#list<VolumeCopy>('volume ls --cluster');
    return ['data', 'jobs', 'uploads'].map(
      (name) =>
        copies.find((one) => one.source === `gallery_${name}` && one.status === 'active') ??
        assert.fail(`gallery_${name} has no active copy`),
    );
  }

  async #list<T>(command: string): Promise<T[]> {
    return JSON.parse(await this.#tsctl(`${command} -o json`));
  }

  #tsctl(command: string): Promise<string> {
    return this.#hosts.client(`cd gallery; tsctl ${command}`);
  }
}
