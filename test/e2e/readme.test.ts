import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { oldestNodes } from '../../proto/testing/oldest-nodes.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import { listFiles, projectDirectory } from '../tidy/sources.ts';
import {
  converged,
  eventually,
  fetchOn,
  listNodes,
  onHost,
  openOwnHosts,
  tolerateStalls,
  type Cluster,
} from './cluster.ts';
import { officialImages } from './compose-project/images.ts';
import { asUser, makeAdministrator, setUpSsh, userHome } from './ssh-access.ts';

/** Lab hosts already have an agent, so `machine` installs nothing on them. That is left to test/vm. */

const readme = readFileSync(join(projectDirectory, 'README.md'), 'utf8');
const commands = (/^```\w*\n(.*?)\n```/ms.exec(readme)?.[1] ?? '').split('\n').map((line) => line.replace(/ +#.*/, ''));
const traefik = findProgram('traefik');

/** The dependencies are mounted because the lab has no npm registry. Their `.bin` would give npm's scripts the project's own Node. */
const copyCheckout = `mkdir -p checkout/node_modules
  tar -C "$1" --null -T - -c | tar -C checkout -x
  cp -r checkout/test/e2e/compose-project/project app
  printf 'Host vm%s\\n  HostName h%s\\n' 1 1 2 2 3 3 >.ssh/config
  chown -R alice .
  mount --bind -o ro "$1/node_modules" checkout/node_modules
  mount -t tmpfs tmpfs checkout/node_modules/.bin`;

/** Reads the map from a dashboard, which runs until it is interrupted. */
const visitDashboard = (command: string): string => `mkfifo ~/url; ${command} >~/url &
  read -r url <~/url; curl -fsS "$url" "$url"api/snapshot; kill -INT $!; wait $!`;

for (const node of oldestNodes) {
  const skip =
    node.skip ||
    skipUnless(traefik, 'traefik is not installed; run test/install-programs') ||
    skipUnless(findProgram('sshd') && findProgram('sudo'), 'sshd or sudo is not installed');

  describe(`the README's commands, for an ordinary user with Node.js ${node.version}`, { skip }, () => {
    let cluster: Cluster;
    const remaining = [...commands];

    async function shell(script: string, directory = 'app'): Promise<string> {
      const settings = `PATH=~/global/bin:${node.directory}:/usr/bin:/bin npm_config_prefix=~/global npm_config_offline=true`;
      const { code, stdout } = await asUser(cluster, `export ${settings}; cd ${directory}; exec 2>&1; ${script}`);
      assert.equal(code, 0, `${script}\n${stdout}`);
      assert.doesNotMatch(stdout, /\(node:\d+\)/, 'Node.js printed a warning');
      return stdout;
    }

    function nextCommand(start: string): string {
      const command = remaining.shift() ?? '';
      assert.ok(command.startsWith(start), `expected "${start}" next in the README, but found "${command}"`);
      return command;
    }

    async function expectPage(host: string, path: string, expected: string): Promise<void> {
      await eventually(`${host} serves ${path}`, async () => {
        assert.equal(await fetchOn(cluster, lab.routerName, `http://${host}:8080${path}`), expected);
        return true;
      });
    }

    before(async () => {
      cluster = await openOwnHosts('readme', { hostCount: 3, managerCount: 3 });
      await Promise.all(officialImages(traefik ?? '').map((image) => pushImage(cluster.lab, image)));
      await setUpSsh(cluster, cluster.hosts);
      await Promise.all(cluster.hosts.map((host) => makeAdministrator(cluster, host, 'admin')));
      const command = ['env', '-C', userHome, 'sh', '-ec', copyCheckout, 'sh', projectDirectory];
      await onHost(cluster, lab.routerName, command, { input: listFiles().join('\0') });
    });
    after(async () => {
      if (process.env['TALLSHIP_TEST_KEEP'] === undefined) await lab.down(cluster.lab);
    });

    it('install the client, create a cluster, and deploy, scale and show a project with a database', async () => {
      const installation = await shell(nextCommand('npm pack'), 'checkout');
      const engineWarning = /^npm warn EBADENGINE .*\n/gm;
      assert.equal(installation.search(engineWarning) >= 0, Number.parseInt(node.version) < 26, installation);
      assert.ok(installation.replace(engineWarning, '').split('\n').length <= 12, installation);
      assert.equal(await shell('node --version; which tsctl'), `v${node.version}\n${userHome}/global/bin/tsctl\n`);

      await shell(nextCommand('tsctl machine init'));
      await tolerateStalls(cluster);
      assert.doesNotMatch(await shell(nextCommand('tsctl machine add')), /only one manager/);
      await eventually('all three hosts vote, so that the cluster survives the loss of any one', async () => {
        return (await listNodes(cluster)).filter(({ manager }) => manager?.voter).length === 3;
      });

      await shell(nextCommand('tsctl stack deploy'));
      await expectPage('h1', '/api/entries?deployed', 'stored\n');

      await shell(nextCommand('tsctl service scale'));
      const replicas = await converged(cluster, 'shop_web', 6);
      assert.deepEqual(new Set(replicas.map(({ host }) => host)), new Set(cluster.hosts));
      await expectPage('h2', '/api/entries?scaled', 'stored\n');
      for (const host of cluster.hosts) await expectPage(host, '/api/entries', 'deployed\nscaled\n');
      const query = `psql -U postgres -Atc 'SELECT message FROM entries ORDER BY id'`;
      assert.equal(await shell(`tsctl task exec shop_app ${query}`), 'deployed\nscaled\n');

      const topology = await shell(nextCommand('tsctl network topology'));
      const map = await shell(visitDashboard(nextCommand('tsctl dashboard')));
      for (const name of [...cluster.hosts, 'shop_db', 'shop_app', 'shop_web']) {
        assert.ok(topology.includes(name), `${name} is missing from:\n${topology}`);
        assert.ok(map.includes(`"${name}"`), `${name} is missing from:\n${map}`);
      }
      assert.deepEqual(remaining, []);
    });
  });
}
