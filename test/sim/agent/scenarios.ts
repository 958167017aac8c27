import assert from 'node:assert/strict';
import { outagePolicyLabel } from '../../../proto/model/cluster/outage.ts';
import { label } from '../../../proto/model/labels/table.ts';
import { Violation } from '../violation.ts';
import { hooks } from './containers.ts';
import type { Scene } from './scene.ts';

export interface Scenario {
  readonly nodes: number;
  /** Must succeed wherever an agent crashes. The service is removed afterwards. */
  readonly run: (scene: Scene) => Promise<void>;
}

const volume = (source: string) => ({ type: 'VOLUME', source, target: `/${source || 'anonymous'}` }) as const;
const bind = { type: 'BIND', source: '/srv/data', target: '/srv' } as const;

function untilRunning(scene: Scene): Promise<void> {
  return scene.until('the start', () => scene.running() !== undefined);
}

function untilComplete(scene: Scene): Promise<void> {
  return scene.until('the end of the job', () => scene.tasks('COMPLETE').length > 0);
}

/** Waits until the service has a healthy task, which must be the `first` one unless its host has lost power or its hook was interrupted. */
async function untilServing(scene: Scene, first: string): Promise<void> {
  await scene.until('the recovery', () => scene.running()?.task.status.healthy === true);
  const ended = [...scene.tasks('FAILED'), ...scene.tasks('COMPLETE')].find(({ id }) => id === first);
  if (
    ended !== undefined &&
    scene.cluster.agents.every(({ boots }) => boots === 1) &&
    !/post_start/.test(ended.status.error)
  )
    throw new Violation('a restart keeps the task', `${first} is ${ended.status.state}: ${ended.status.error}`);
}

export const scenarios = {
  'a service with hooks is updated': {
    nodes: 1,
    async run(scene) {
      const container = { image: 'app', ...hooks, secrets: [{ source: 'key' }], mounts: [volume('data'), volume('')] };
      await scene.deploy({ task: { container, networks: [{ network: 'net' }] } });
      await untilRunning(scene);
      await scene.update();
    },
  },
  'a task becomes unhealthy': {
    nodes: 2,
    async run(scene) {
      await scene.deploy({ task: { container: { image: 'app', ...hooks, postStart: [] } } });
      await untilRunning(scene);
      const first = scene.running();
      const id = first?.task.status.containerId ?? '';
      first?.host.containers.unhealthy.add(id);
      await scene.until('the stop', () => first?.host.containers.find(id)?.status !== 'running');
      await untilRunning(scene);
    },
  },
  'a job runs': {
    nodes: 1,
    async run(scene) {
      await scene.deploy({ mode: 'REPLICATED_JOB', task: { container: { image: 'job', preStart: hooks.preStart } } });
      await untilComplete(scene);
      if (scene.completions !== 1) throw new Violation('a job runs once', `it ran ${scene.completions} times`);
    },
  },
  'a job has a post_start hook': {
    nodes: 1,
    async run(scene) {
      await scene.deploy({ mode: 'REPLICATED_JOB', task: { container: { image: 'job', postStart: hooks.postStart } } });
      await untilComplete(scene);
    },
  },
  'a fenced service runs': {
    nodes: 1,
    async run(scene) {
      await scene.deploy({ labels: { [outagePolicyLabel]: 'fence' }, task: { container: { image: 'app' } } });
      await untilRunning(scene);
    },
  },
  'a fenced container is restarted': {
    nodes: 1,
    async run(scene) {
      const container = { image: 'app', ...hooks, preStart: [], mounts: [volume('data')] };
      await scene.deploy({ labels: { [outagePolicyLabel]: 'fence' }, task: { container } });
      await untilRunning(scene);
      const { task } = scene.running() ?? assert.fail();
      await scene.command('restart', task);
      await scene.cluster.world.run(3000);
      await untilServing(scene, task.id);
    },
  },
  'a container is held for a backup': {
    nodes: 1,
    async run(scene) {
      await scene.deploy({
        labels: { [label.onStop.key]: 'hold' },
        task: { container: { image: 'app', mounts: [volume('data')] } },
      });
      await untilRunning(scene);
      const { task, host } = scene.running() ?? assert.fail();
      const { boots } = host;
      const isHeld = (await scene.command('stop', task)) === '';
      await scene.cluster.world.run(3000);
      if (isHeld && host.isOn && host.boots === boots && host.running().length > 0)
        throw new Violation('a held container stays stopped', `${host.running()[0]?.id} runs`);
      while (/agent/.test(await scene.command('start', task))) await scene.cluster.world.run(1000);
      await untilServing(scene, task.id);
    },
  },
  'a volume and a directory are moved': {
    nodes: 2,
    async run(scene) {
      await scene.deploy({ task: { container: { image: 'app', mounts: [volume('data'), bind] } } });
      await untilRunning(scene);
      for (const target of scene.cluster.agents.filter((host) => host !== scene.running()?.host))
        await scene.move('data', target);
    },
  },
} satisfies Record<string, Scenario>;
