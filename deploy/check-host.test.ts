import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { checkFeatures } from '../proto/model/health/host-checks.ts';
import { parseFacts } from '../proto/model/health/host-facts.ts';
import { skipUnless } from '../proto/testing/requirements.ts';

/* Needs root. */

const configs = '/var/cache/tallship-test/kernel-configs';
const script = join(import.meta.dirname, 'check-host');
const table = /^requirements='([^']+)'/m.exec(readFileSync(script, 'utf8'))?.[1] ?? '';
const readConfig = (path: string): string => execFileSync('xzcat', [join(configs, path)], { encoding: 'utf8' });

interface Differences {
  /** Programs, modules and kernel options. */
  readonly without: readonly string[];
  /** An option that the configuration does not mention. */
  readonly omitted?: string;
  readonly agentConfig?: string;
  /** Whether the host is in a user namespace of its own, as an unprivileged container is. */
  readonly isUnprivileged?: boolean;
  /** More shell code to run before the script. */
  readonly prelude?: string;
}

/** Runs the script as on a host with Debian 13's kernel and all programs. */
function check(
  { without, omitted, agentConfig = '', isUnprivileged, prelude = '' }: Differences,
  ...args: string[]
): string {
  const input = readConfig('linux-config-6.12/config.amd64_none_cloud-amd64.xz').replaceAll(
    /^(\w+)=.*/gm,
    (line, option: string) => (without.includes(option) ? `# ${option} is not set` : option === omitted ? '' : line),
  );
  const host = `mount -t tmpfs tmpfs /sys; mount -t tmpfs tmpfs /etc; mkdir /etc/tallship; cat >/etc/config
    echo "$AGENT_CONFIG" >/etc/tallship/agent.yaml
    gzip() { cat /etc/config; }
    command() { [[ " $WITHOUT nft_reject_netdev " != *" $2 "* ]]; }
    sync() { command -v GNU && echo "sync (GNU coreutils)" || echo "sync (uutils coreutils)"; }
    modprobe() { command "$@"; }
    ${prelude}
    source "$0" 2>&1`;
  const env = { ...process.env, WITHOUT: without.join(' '), AGENT_CONFIG: agentConfig };
  const command = [...(isUnprivileged ? ['--map-root-user'] : []), '--mount', 'bash', '-ec', host, script, ...args];
  const { stdout, stderr, status } = spawnSync('unshare', command, { input, env, encoding: 'utf8' });
  return `${stdout}${stderr}exit ${status}`;
}

describe('the table of requirements', { skip: skipUnless(existsSync(configs), 'run test/install-programs') }, () => {
  it('is met by every kernel of Debian 12 and 13, on amd64 and arm64', () => {
    const rows = table.split('\n').filter((row) => row.includes('CONFIG_'));
    const files = globSync('*/config.*.xz', { cwd: configs });
    assert.ok(rows.length > 30);
    assert.equal(files.filter((file) => file.includes('cloud')).length, 4);
    for (const file of files) {
      const enabled = new Set(readConfig(file).match(/^\w+(?==[ym]$)/gm));
      const unmet = rows.filter(
        (row) => row.match(/(?<!!)CONFIG_\w+/g)?.some((option) => enabled.has(option)) !== true,
      );
      assert.deepEqual(unmet, [], file);
    }
  });

  it('finds nothing on a complete host, or where an alternative is present', () => {
    assert.equal(check({ without: ['wireguard-go', 'git'] }), 'exit 0');
    assert.equal(check({ without: ['wireguard', 'CONFIG_WIREGUARD'] }, '--list'), 'exit 0');
  });

  it('names each missing feature with its remedy, and lets the installation go on', () => {
    const lines = check({ without: ['restic', 'btrfs', 'CONFIG_BTRFS_FS', 'ifb', 'sch_tbf'] }).split('\n');
    const expected = [
      /^note: without restic this host cannot back up .*EPEL/,
      /^note: without btrfs, CONFIG_BTRFS_FS this host cannot hold replicated volumes: install .*, and boot a kernel/,
      /^note: without ifb, sch_tbf this host cannot limit bandwidth: install linux-modules-extra/,
      /^note: without sch_tbf this host cannot exchange multicast or broadcast with other hosts/,
      /^exit 0$/,
    ];
    for (const [at, pattern] of expected.entries()) assert.match(lines[at] ?? '', pattern);
  });

  it('lists the programs that the installer provides only once it has run', () => {
    const without = ['flock', 'vxlan', 'CONFIG_NF_TABLES_IPV4', 'haproxy'];
    const before = 'missing-program flock\nmissing-module vxlan\nmissing-option CONFIG_NF_TABLES_IPV4\n';
    const after = 'missing-feature without haproxy this host cannot serve domains: install haproxy\n';
    assert.equal(check({ without: [...without, 'tsagent'] }, '--list'), `${before}exit 0`);
    assert.equal(check({ without }, '--list'), `${before}${after}exit 0`);
  });

  it('takes an omitted option for missing, but needs none for IPv6 on a kernel without it', () => {
    assert.match(check({ without: [], omitted: 'CONFIG_CFS_BANDWIDTH' }), /^note: without CONFIG_CFS_BANDWIDTH/);
    const omitted = 'CONFIG_NF_TABLES_IPV6';
    assert.equal(check({ without: [], omitted }, '--list'), `missing-option ${omitted}\nexit 0`);
    assert.equal(check({ without: ['CONFIG_IPV6'], omitted }, '--list'), 'exit 0');
  });

  it("requires GNU's coreutils, with or without a prefix", () => {
    for (const name of ['GNU', 'gnusync']) assert.equal(check({ without: [name] }), 'exit 0', name);
    assert.match(check({ without: ['GNU', 'gnusync'] }), /\n {2}gnusync .*gnu-coreutils.*exit 1$/s);
  });

  it('needs no tar before the installation if dnf can install it', () => {
    assert.equal(check({ without: ['tar', 'tsagent'] }, '--list'), 'exit 0');
    assert.equal(check({ without: ['tar', 'tsagent', 'dnf'] }, '--list'), 'missing-program tar\nexit 0');
  });

  it("shows a missing runtime in doctor, but leaves its entry in the list to the agent's host tests", () => {
    const findingWithout = (name: string) => checkFeatures(parseFacts(check({ without: [name] }, '--list')));
    for (const name of ['crun', 'conmon']) {
      const detail = `without ${name} this host cannot run containers: install ${name}`;
      assert.deepEqual(findingWithout(name), { check: 'features', status: 'warning', detail, isAdvice: true });
    }
    const { status, isAdvice } = findingWithout('nft');
    assert.deepEqual([status, isAdvice], ['warning', undefined]);
  });

  describe('in an unprivileged container', () => {
    const loads = (rule: string): boolean =>
      spawnSync('unshare', ['--map-root-user', '--net', 'nft', `table ip t { chain c { ${rule}; }; }`]).status === 0;
    const denied =
      /^missing-feature without the permission to rewrite packets with nftables, this host cannot run containers on overlay networks with the layout "compose", .*LXC.*\nexit 0$/;

    it('agrees with the kernel on whether nftables may rewrite packets', () => {
      assert.ok(loads('accept'));
      const output = check({ without: [], isUnprivileged: true }, '--list');
      assert.match(output, loads('ip daddr set 192.0.2.7') ? /^exit 0$/ : denied);
    });

    it('shows a refusal in doctor, and draws no conclusion if nft does not work at all', () => {
      const refusing = check({ without: [], prelude: 'unshare() { [[ $* != *" set "* ]]; }' }, '--list');
      assert.match(refusing, denied);
      assert.equal(checkFeatures(parseFacts(refusing)).status, 'warning');
      assert.equal(check({ without: [], prelude: 'unshare() { false; }' }, '--list'), 'exit 0');
    });
  });

  it('requires the OCI runtime that the agent will use', () => {
    assert.match(check({ without: ['crun'], agentConfig: '#runtime: runc' }), /\n {2}crun .*exit 1$/s);
    for (const agentConfig of ['runtime: runc', 'runtime: "runc" # for now', '{ "runtime": "runc", "flows": false }'])
      assert.equal(check({ without: ['crun'], agentConfig }), 'exit 0', agentConfig);
    assert.match(check({ without: ['runc'], agentConfig: 'runtime: runc' }), /\n {2}runc .*exit 1$/s);
    assert.match(check({ without: [], agentConfig: 'runtime: /absent/crun' }), /\n {2}\/absent\/crun .*exit 1$/s);
  });
});
