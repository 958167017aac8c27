import assert from 'node:assert/strict';
import { eventually } from '../cluster.ts';
import { on, sh, type Topic } from './check.ts';

const hook = (name: string): object => ({
  ...sh(`echo $(id -u) $PWD $WORD $(grep CapBnd /proc/self/status) $(cat /marker) >>/out/${name}.hook`),
  user: '12',
  working_dir: '/www',
  environment: { WORD: name },
  privileged: true,
});
/** A privileged process has every capability in its bounding set, apart from any that the host itself lacks. */
const hooked = (name: string, rest = ''): RegExp => new RegExp(`^12 /www ${name} CapBnd: 0+[1-9a-f]\\w{9,}${rest}`);

/** The process, its environment, its privileges and its namespaces. */
export const processTopic: Topic = {
  stack: 'process',
  flags: ['--detach', '--profile', 'chosen'],
  files: {
    'raw.env': 'RAW="quoted"',
    'labels.txt': 'from-file=yes',
    'base.yaml': 'services: { base: { environment: { INHERITED: base } } }',
    'parts/included.yaml':
      'services: { included: { image: "${IMAGE}", env_file: own.env, volumes: ["${OUT}:/out"], command: [sh, -c, "echo ${GIVEN} $$OWN >/out/included; sleep 999"], init: true } }',
    'elsewhere/own.env': 'OWN=elsewhere',
    'include.env': 'GIVEN=given',
    marker: 'other-image',
  },
  prepare: ({ shell, cluster }) =>
    shell('h1', `printf 'FROM ${cluster.image}\\nCOPY marker /\\n' >Dockerfile; tsctl build -t keys-hook .`),
  checks: {
    identity: {
      file: { name: 'process' },
      service: { user: '12:34', group_add: ['56'], working_dir: '/www', hostname: 'box', domainname: 'example.test' },
      sees: ['id -u; id -G; pwd; hostname; cat /proc/sys/kernel/domainname', /^12 34 56 \/www box example.test$/],
    },
    environment: {
      service: {
        environment: { PLAIN: 'plain' },
        env_file: [
          { path: 'raw.env', format: 'raw' },
          { path: 'absent.env', required: false },
        ],
        extends: { file: 'base.yaml', service: 'base' },
      },
      sees: ['echo $PLAIN $RAW $INHERITED', /^plain "quoted" base$/],
    },
    command: {
      service: {
        entrypoint: ['env', 'VIA=entrypoint'],
        command: ['sh', '/out/probe', 'command', 'command'],
        init: true,
      },
      sees: ['echo $VIA; cat /proc/1/comm', /^entrypoint \S*init/],
    },
    terminal: { service: { tty: true }, sees: ['readlink /proc/1/fd/1', /^\/dev\/(pts|console)/] },
    input: {
      service: { stdin_open: true },
      sees: ['timeout 1 cat /proc/1/fd/0; echo $?', /\b143$/],
    },
    limits: {
      service: {
        ulimits: { nofile: { soft: 321, hard: 654 } },
        oom_score_adj: 777,
        sysctls: { 'net.core.somaxconn': 999 },
      },
      sees: ['ulimit -Sn; ulimit -Hn; cat /proc/1/oom_score_adj /proc/sys/net/core/somaxconn', /^321 654 777 999$/],
    },
    confined: {
      service: { cap_drop: ['ALL'], cap_add: ['NET_ADMIN'], security_opt: ['no-new-privileges'], read_only: true },
      sees: ['grep -E "CapBnd|NoNewPrivs" /proc/1/status; touch /x', /0{12}1000 NoNewPrivs: 1 .*Read-only/],
    },
    privileged: { service: { privileged: true }, sees: ['mount -t tmpfs none /tmp && echo mounted', /^mounted$/] },
    devices: {
      service: {
        devices: [{ source: '/dev/loop-control', target: '/dev/given', permissions: 'r' }],
        device_cgroup_rules: ['c 240:7 rwm'],
      },
      sees: [
        'true </dev/given && echo opened; (true >/dev/given); mknod /dev/rule c 240 7; cat /dev/rule; rm /dev/rule',
        /^opened .*given: Operation not permitted .*rule': No such device/,
      ],
    },
    namespaces: {
      service: { uts: 'host', pid: 'host', ipc: 'host', cgroup: 'host' },
      given: on('h4'),
      sees: ['hostname; for kind in pid ipc cgroup; do readlink /proc/self/ns/$kind; done', /^h4 /],
      verify: async ({ shell, written }) => {
        const host = await shell('h4', 'echo h4 $(cd /proc/self/ns; readlink pid ipc cgroup)');
        assert.equal(await written('namespaces.txt', /^/), host.trim());
      },
    },
    hooks: {
      service: { post_start: [hook('started')], pre_stop: [hook('stopping')] },
      verify: async ({ written, shell, service }) => {
        await written('started.hook', hooked('started'));
        await shell('h1', `test ! -e stopping.hook; tsctl service rm ${service}`);
        await written('stopping.hook', hooked('stopping'));
      },
    },
    prepared: {
      service: { pre_start: [{ ...hook('before'), image: 'keys-hook', per_replica: true }], scale: 2 },
      given: { ...on('h1'), pull_policy: 'missing' },
      verify: async ({ written }) => assert.match(await written('before.hook', /\n/), hooked('before', ' other-image')),
    },
    stop: {
      service: { stop_signal: 'SIGUSR1', stop_grace_period: '60s' },
      // Longer than the default grace period.
      given: sh('trap "sleep 11; echo finished >/out/stop; exit" USR1; echo up >/out/stop; sleep 9999 & wait'),
      verify: async ({ written, shell, service }) => {
        await written('stop', /up/);
        await shell('h1', `tsctl service rm ${service}`);
        await written('stop', /finished/);
      },
    },
    logged: {
      service: { logging: { driver: 'syslog', options: { 'syslog-address': 'tcp://127.0.0.1:8514', tag: 'tagged' } } },
      given: { ...on('h4'), ...sh('until [ -s /out/syslog ]; do echo line; sleep 1; done; sleep 9999'), init: true },
      verify: async ({ shell }) => {
        const server = `net.createServer((c) => c.on('data', (d) => { console.log(String(d)); process.exit(); })).listen(8514, '127.0.0.1')`;
        assert.match(await shell('h4', `${process.execPath} -e "${server}" | tee syslog`), /tagged.*line/);
      },
    },
    labelled: {
      service: { labels: { inline: 'yes' }, label_file: 'labels.txt', expose: ['7001'] },
      given: on('h4'),
      verify: ({ shell }) =>
        eventually('the labels select the container', async () =>
          /7001\/tcp/.test(
            await shell('h4', 'tsctl container ls --filter label=inline=yes --filter label=from-file=yes'),
          ),
        ),
    },
    profiled: {
      service: { profiles: ['chosen'] },
      givenFile: { services: { inactive: { image: '${IMAGE}', profiles: ['other'] } } },
      given: sh('echo ran >/out/profiled; trap exit TERM; sleep 9999 & wait'),
      verify: async ({ written, shell }) => {
        await written('profiled', /ran/);
        assert.doesNotMatch(await shell('h1', 'tsctl service ls'), /inactive/);
      },
    },
    including: {
      file: { include: [{ path: 'parts/included.yaml', env_file: 'include.env', project_directory: 'elsewhere' }] },
      given: { scale: 0 },
      verify: ({ written }) => written('included', /^given elsewhere$/),
    },
  },
};
