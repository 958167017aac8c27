import { copyFileSync, existsSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { AppError } from '../../../proto/rpc/error.ts';
import { mount, mountInfo, unmount } from '../../host/index.ts';
import type { RuntimeImages } from '../context.ts';
import type { ContainerDefaults, Image } from '../../image/types.ts';

const applets =
  'sh true false echo cat sleep ls id env hostname mount ps kill touch mkdir rm stty head tail yes wc dd grep date seq tty chmod nc vi test stat df ln'.split(
    ' ',
  );

/** A minimal image store with static busybox as its only image, on real overlay mounts. */
export function busyboxStore(directory: string, defaults: ContainerDefaults = {}): RuntimeImages {
  const lower = makeBusybox(join(directory, 'busybox'));
  mkdirSync(join(directory, 'roots'), { recursive: true });
  const home = (id: string): string => join(directory, 'roots', id);
  const prepare = async (id: string): Promise<{ path: string }> => {
    const [upper, work, merged] = ['upper', 'work', 'merged'].map((name) => join(home(id), name));
    const path = merged ?? '';
    for (const directory of [upper, work, merged]) mkdirSync(directory ?? '', { recursive: true });
    if (mountInfo().some(({ mountPoint }) => mountPoint === path)) return { path };
    mount('overlay', path, 'overlay', 0, `lowerdir=${lower},upperdir=${upper},workdir=${work}`);
    return { path };
  };
  const release = async (id: string): Promise<void> => {
    unmount(join(home(id), 'merged'), { lazy: true, missingOk: true });
  };
  return {
    inspect(reference) {
      if (reference !== 'busybox') throw new AppError('notFound', `No such image: ${reference}`);
      return { ...busybox, config: { ...busybox.config, config: { Cmd: ['sh'], ...defaults } } };
    },
    prepareRoot: prepare,
    // Stays mounted until the container is removed.
    visitRoot: async (id) => ({ ...(await prepare(id)), leave: async () => undefined }),
    rootIds: () => readdirSync(join(directory, 'roots')),
    releaseRoot: release,
    async removeRoot(id) {
      await release(id);
      rmSync(home(id), { recursive: true, force: true });
    },
  };
}

const busybox: Image = {
  id: `sha256:${'b'.repeat(64)}`,
  repoTags: ['busybox:latest'],
  repoDigests: [],
  config: { architecture: 'amd64', os: 'linux', rootfs: { type: 'layers', diff_ids: [] } },
  size: 0,
  layers: [],
  parent: '',
  lastTaggedMs: 0,
  hidden: false,
};

function makeBusybox(root: string): string {
  if (existsSync(root)) return root;
  for (const directory of ['bin', 'etc', 'tmp', 'root', 'proc', 'dev', 'sys', 'var']) {
    mkdirSync(join(root, directory), { recursive: true });
  }
  copyFileSync('/usr/bin/busybox', join(root, 'bin/busybox'));
  for (const applet of applets) symlinkSync('busybox', join(root, 'bin', applet));
  writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0:root:/root:/bin/sh\nuser:x:1000:1000::/home/user:/bin/sh\n');
  writeFileSync(join(root, 'etc/group'), 'root:x:0:\nuser:x:1000:\nwheel:x:10:user\n');
  return root;
}
