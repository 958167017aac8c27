import assert from 'node:assert/strict';
import { join } from 'node:path';
import { registryAddress } from '../../../deploy/lab/index.ts';
import { pushImage } from '../../../deploy/stacks/push-image.ts';
import { eventually, type Cluster } from '../cluster.ts';
import { on, sh, type Check, type Topic } from './check.ts';

const moving = `${registryAddress}/test/moving`;
const tags = ['base', 'kept', 'fresh', 'stale'];
const from = `FROM ${registryAddress}/test/box:1`;
const random = 'cat /proc/sys/kernel/random/uuid';

async function publish(cluster: Cluster, version: string): Promise<void> {
  const recipe = {
    programs: [],
    command: ['sh'],
    environment: [`VERSION=${version}`],
    overlay: join(import.meta.dirname, '../box'),
  };
  // The registry can answer 500 when one blob is pushed to a repository twice at once.
  for (const tag of tags) await pushImage(cluster.lab, { ...recipe, name: `test/moving:${tag}` });
}

/** The node has the old image under this tag, and the registry the new one. */
const pulls = (tag: string, policy: object, version: string): Check => ({
  service: { image: `${moving}:${tag}`, ...policy },
  given: on('h1'),
  sees: ['echo $VERSION', new RegExp(`^${version}$`)],
});

/** Builds and pulls. */
export const imagesTopic: Topic = {
  stack: 'images',
  flags: ['--detach', '--no-resolve-image'],
  files: {
    'app/Other.dockerfile': `${from} AS chosen
ARG WORD
COPY own /seen
COPY --from=extra file /extra
RUN --mount=type=secret,id=renamed --mount=type=ssh,id=key (echo $WORD; cat /extra /run/secrets/renamed; stat -c %F $SSH_AUTH_SOCK; \\
  grep -o '^[0-9.]*.builder' /etc/hosts; ulimit -Sn; ulimit -Hn; echo $(($(stat -fc '%b*%S' /dev/shm) >> 20)); ls /sys/class/net | grep -c eth || true) >>/seen
FROM chosen
RUN rm /seen`,
    'app/own': 'own\n',
    'extra/file': 'extra\n',
    'token.txt': 'token\n',
    'cached/Dockerfile': `${from} AS one\nRUN ${random} >/one\nFROM one AS two\nRUN ${random} >/two`,
  },
  prepare: async ({ cluster, shell }) => {
    await publish(cluster, 'old');
    await shell('h1', `for tag in ${tags.join(' ')}; do tsctl image pull ${moving}:$tag; done`);
    await publish(cluster, 'new');
    await shell(
      'h1',
      'ssh-keygen -q -t ed25519 -N "" -f key; tsctl build -t keys-cached cached; tsctl run --rm keys-cached cat /one /two >before',
    );
  },
  checks: {
    built: {
      givenFile: { secrets: { token: { file: 'token.txt' } } },
      service: {
        build: {
          context: 'app',
          dockerfile: 'Other.dockerfile',
          target: 'chosen',
          args: { WORD: 'argument' },
          additional_contexts: { extra: 'extra' },
          secrets: [{ source: 'token', target: 'renamed' }],
          ssh: ['key=key'],
          extra_hosts: ['builder:192.168.91.79'],
          ulimits: { nofile: { soft: 321, hard: 654 } },
          shm_size: '5m',
          network: 'none',
          labels: { built: 'yes' },
          tags: ['keys-extra:tag'],
        },
      },
      sees: ['cat /seen', /^own argument extra token socket 192.168.91.79 builder 321 654 5 0$/],
      verify: async ({ shell }) =>
        assert.match(await shell('h1', 'tsctl image ls --filter label=built=yes'), /keys-extra/),
    },
    pulled: {
      service: { build: { dockerfile_inline: `FROM ${moving}:base`, pull: true } },
      given: { build: { context: 'extra' } },
      sees: ['echo $VERSION', /^new$/],
    },
    filtered: {
      service: { build: { context: 'cached', no_cache_filter: ['two'] } },
      sees: ['grep -cf /one /out/before; grep -cf /two /out/before', /^1 0$/],
    },
    uncached: {
      service: { build: { context: 'cached', no_cache: true } },
      given: { depends_on: ['filtered'] },
      sees: ['grep -cf /one /out/before; grep -cf /two /out/before', /^0 0$/],
    },
    foreign: {
      service: {
        build: {
          context: 'extra',
          dockerfile_inline: 'FROM scratch\nCOPY file /\nCMD ["/file"]',
          platforms: ['linux/s390x'],
        },
      },
      verify: ({ tasks }) =>
        eventually('no node can run it', async () =>
          (await tasks()).some(({ status }) => /s390x|platform/.test(status.message + status.error)),
        ),
    },
    kept: pulls('kept', { pull_policy: 'missing' }, 'old'),
    fresh: pulls('fresh', { pull_policy: 'refresh', pull_refresh_after: '24h' }, 'old'),
    stale: pulls('stale', { pull_policy: 'refresh', pull_refresh_after: '1ms' }, 'new'),
  },
};

const job = (script: string): object => ({ image: '${IMAGE}', volumes: ['${OUT}:/out'], restart: 'no', ...sh(script) });

/** The order of a deploy that waits. */
export const dependenciesTopic: Topic = {
  stack: 'dependencies',
  flags: [],
  checks: {
    database: { given: { environment: { VERSION: '${VERSION:-1}' }, deploy: { update_config: { monitor: '1s' } } } },
    app: {
      givenFile: { services: { migrate: job('sleep 3; echo migrated >/out/schema') } },
      service: {
        depends_on: {
          migrate: { condition: 'service_completed_successfully' },
          database: { condition: 'service_started', restart: true },
          absent: { condition: 'service_started', required: false },
        },
      },
      given: {
        init: true,
        deploy: { update_config: { monitor: '1s' } },
        ...sh('echo start $(cat /out/schema) >>/out/app; sleep 9999'),
      },
      verify: async ({ written, redeploy }) => {
        assert.equal(await written('app', /start/), 'start migrated');
        await redeploy({ VERSION: '2' });
        await written('app', /^start migrated\nstart migrated$/);
      },
    },
  },
};
