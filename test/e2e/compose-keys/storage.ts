import assert from 'node:assert/strict';
import { eventually } from '../cluster.ts';
import { on, type Check, type Topic } from './check.ts';

/** Secrets and configs have the same keys. */
function dataChecks(kind: 'secret' | 'config'): Record<string, Check> {
  const section = `${kind}s`;
  const sources = {
    file: { file: 'data.txt', name: `named-${kind}`, labels: { picked: 'yes' } },
    variable: { environment: 'FROM_DOTENV' },
    [`outside-${kind}`]: { external: true },
    renamed: { external: { name: `outside-${kind}` } },
    template: { file: 'template.txt', template_driver: 'golang' },
  };
  const mounts = Object.keys(sources).map((source, index) => ({
    source,
    target: `/data/${index}`,
    uid: '12',
    gid: '34',
    mode: '0440',
  }));
  return {
    [section]: {
      file: { [section]: sources },
      service: { [section]: mounts },
      sees: [
        'stat -c "%u %g %a" /data/0; cat /data/*',
        new RegExp(`^12 34 440 file,variable,outside,outside,storage_${section}$`),
      ],
      verify: async ({ shell }) =>
        assert.match(await shell('h1', `tsctl ${kind} ls --filter label=picked=yes`), new RegExp(`named-${kind}`)),
    },
  };
}

const bind = (source: string, target: string, options: object): object => ({
  type: 'bind',
  source,
  target,
  bind: options,
});

/** Mounts, volumes, secrets and configs. */
export const storageTopic: Topic = {
  stack: 'storage',
  files: {
    'data.txt': 'file,',
    'outside.txt': 'outside,',
    'template.txt': '{{.Service.Name}}',
    '.env': 'FROM_DOTENV=variable,',
    'device/sub/file': 'below',
  },
  prepare: async ({ shell }) => {
    await shell('h1', 'for kind in secret config; do tsctl $kind create outside-$kind outside.txt; done');
    await shell(
      'h4',
      'mkdir -p /run/keys; mount -t tmpfs none /run/keys; mount --make-shared /run/keys; mkdir /run/keys/early /run/keys/late',
    );
    await shell('h4', 'mount -t tmpfs none /run/keys/early; touch /run/keys/early/file');
    await shell(
      'h4',
      'tsctl volume create keys-outside; echo kept >$(find /var/lib/tallship/ -type d -path "*/keys-outside/*" | head -1)/file',
    );
  },
  restore: ({ shell }) =>
    shell(
      'h4',
      'umount -lR /run/keys; tsctl volume rm -f keys-named keys-outside storage_empty storage_device || true',
    ),
  checks: {
    ...dataChecks('secret'),
    ...dataChecks('config'),
    inline: {
      file: { configs: { inline: { content: 'written here' } } },
      given: { configs: ['inline'] },
      sees: ['cat /inline', /^written here$/],
    },
    memory: {
      service: {
        shm_size: '5m',
        tmpfs: ['/short:size=3m'],
        volumes: [{ type: 'tmpfs', target: '/long', tmpfs: { size: '2m', mode: '0710' } }],
      },
      sees: [
        'for path in /dev/shm /short /long; do echo $(($(stat -fc "%b*%S" $path) >> 20)); done; stat -c %a /long',
        /^5 3 2 710$/,
      ],
    },
    image: {
      service: { volumes: [{ type: 'image', source: '${IMAGE}', target: '/part', image: { subpath: 'www' } }] },
      sees: ['ls /part', /^cgi-bin$/],
    },
    binds: {
      service: {
        volumes: [
          bind('/run/keys', '/flat', { recursive: 'disabled' }),
          bind('/run/keys', '/following', { propagation: 'rslave' }),
          { ...bind('/run/keys/created', '/created', { create_host_path: true }), read_only: true },
        ],
      },
      given: on('h4'),
      sees: [
        'ls /flat/early /following/early; touch /created/x',
        /^\/flat\/early: \/following\/early: file .*Read-only/,
      ],
      verify: async ({ shell, written }) => {
        await shell('h4', 'mount -t tmpfs none /run/keys/late; echo later >/run/keys/late/file');
        await shell(
          'h4',
          'tsctl container exec $(tsctl container ls -q --filter name=storage_binds) cat /following/late/file >late',
        );
        await written('late', /later/);
      },
    },
    uncreated: {
      service: { volumes: [bind('/run/keys/absent', '/absent', { create_host_path: false })] },
      given: { ...on('h4'), restart: 'no' },
      verify: ({ tasks }) =>
        eventually('the task is rejected', async () =>
          (await tasks()).some(({ status }) => status.error.endsWith('does not exist: /run/keys/absent')),
        ),
    },
    volumes: {
      file: {
        volumes: {
          named: { name: 'keys-named', labels: { top: 'yes' } },
          empty: {},
          device: { driver_opts: { type: 'none', o: 'bind', device: '${OUT}/device' } },
          'keys-outside': { external: true },
          renamed: { external: { name: 'keys-outside' } },
        },
      },
      service: {
        volumes: [
          { type: 'volume', source: 'named', target: '/named', volume: { labels: { mount: 'yes' } } },
          { type: 'volume', source: 'empty', target: '/www', volume: { nocopy: true } },
          { type: 'volume', source: 'device', target: '/device', volume: { subpath: 'sub' } },
          'keys-outside:/one',
          'renamed:/two',
        ],
      },
      given: on('h4'),
      sees: ['ls /www; cat /one/file /two/file /device/file', /^kept kept below$/],
      verify: async ({ shell }) =>
        assert.match(
          await shell('h4', 'tsctl volume ls --filter label=top=yes --filter label=mount=yes'),
          /keys-named/,
        ),
    },
    borrower: { service: { volumes_from: ['volumes:ro'] }, sees: ['cat /one/file; touch /one/x', /^kept .*Read-only/] },
    socket: { service: { use_api_socket: true }, sees: ['stat -c %F /var/run/docker.sock', /^socket$/] },
  },
};
