/** Starts copies of a host's container with conmon and crun alone, which is the least that starting a task can cost. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { exec } from '../../deploy/lab/index.ts';
import type { System } from './two-systems.ts';

const directory = '/run/bare';
const startsAtOnce = 4;

interface OciSpec {
  readonly root: { readonly path: string };
  readonly linux: { readonly cgroupsPath: string; readonly namespaces: readonly { readonly type: string }[] };
}

/** conmon reports on its sync pipe once crun has created the container. */
const startOne = `cd ${directory}/bundles/$0
  read -r _ < <(_OCI_SYNCPIPE=3 conmon --api-version 1 --cid $0 --cuuid $0 --bundle $PWD --full-attach --runtime ${directory}/crun \\
    --runtime-arg --root=${directory}/state --runtime-arg --cgroup-manager=cgroupfs --container-pidfile $PWD/pidfile \\
    --exit-dir $PWD --log-path k8s-file:$PWD/log --no-sync-log 3>&1 >/dev/null 2>&1)
  exec crun --root=${directory}/state start $0`;

/** Writes `count` bundles with the OCI spec and the root file system of a task that runs on the host. */
export async function prepareBare(system: System, host: string, count: number): Promise<void> {
  const root = system.root(host);
  const commandLine = await exec(system.lab, host, ['pgrep', '--list-full', '--oldest', '--exact', 'conmon']);
  const bundle = /--bundle (\S+)/.exec(commandLine)?.[1] ?? assert.fail(`no task runs on ${host}`);
  const spec: OciSpec = JSON.parse(readFileSync(`${root}${bundle}/config.json`, 'utf8'));
  mkdirSync(`${root}${directory}/bundles`, { recursive: true });
  await exec(system.lab, host, ['sh', '-ec', `ln -s "$(command -v crun)" ${directory}/crun`]);
  for (let number = 1; number <= count; number++) {
    const linux = {
      ...spec.linux,
      cgroupsPath: `${spec.linux.cgroupsPath}-bare${number}`,
      namespaces: spec.linux.namespaces.map(({ type }) => ({ type })),
    };
    const copy = { ...spec, root: { ...spec.root, path: resolve(bundle, spec.root.path) }, linux };
    mkdirSync(`${root}${directory}/bundles/bare${number}`);
    writeFileSync(`${root}${directory}/bundles/bare${number}/config.json`, JSON.stringify(copy));
  }
}

export async function startBare({ lab }: System, host: string): Promise<void> {
  const startAll = `ls ${directory}/bundles | xargs -r -n 1 -P ${startsAtOnce} bash --norc -ec "$0"`;
  await exec(lab, host, ['sh', '-ec', startAll, startOne]);
}

export async function countBare({ lab }: System, host: string): Promise<number> {
  const list = await exec(lab, host, ['crun', `--root=${directory}/state`, 'list']);
  return list.split('\n').filter((line) => /\srunning\s/.test(line)).length;
}
