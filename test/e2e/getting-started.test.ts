import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import { projectDirectory } from '../tidy/sources.ts';
import { onHost, openOwnHosts, tolerateStalls, type Cluster } from './cluster.ts';
import { asUser, makeAdministrator, setUpSsh, userHome } from './ssh-access.ts';
import { startAuthority } from './tutorial/authority.ts';
import { psycopg, tutorialImages } from './tutorial/images.ts';
import { isShownAs, readSteps, type Step } from './tutorial/page.ts';

/** Lab hosts already have an agent, so `machine` installs nothing on them. That is left to test/vm. */

const read = (path: string): string => readFileSync(join(projectDirectory, path), 'utf8');
const project = `${userHome}/project`;
const skip =
  skipUnless(findProgram('sshd') && findProgram('sudo'), 'sshd or sudo is not installed') ||
  skipUnless(['pebble', 'haproxy', 'restic'].every(findProgram), 'pebble, haproxy or restic is not installed') ||
  skipUnless(existsSync(psycopg), 'python3-psycopg2 is not installed');

/** The lab's router is the reader's computer, on which h1 is also called vm1. */
async function prepareReader(cluster: Cluster): Promise<void> {
  await setUpSsh(cluster, cluster.hosts);
  await Promise.all(cluster.hosts.map((host) => makeAdministrator(cluster, host, 'admin')));
  const aliases = String.raw`sed -Ei 's/\bh([0-9])\b/& vm\1/' /etc/hosts
    sed -Ei 's/^h([0-9])/vm\1/' ${userHome}/.ssh/known_hosts`;
  await onHost(cluster, lab.routerName, ['sh', '-ec', aliases]);
  await asUser(cluster, `mkdir ${project}`);
  await onHost(cluster, 'h2', ['sh', '-ec', 'mount -t tmpfs disk /mnt; mkdir /mnt/backups']);
}

async function follow(cluster: Cluster, step: Step): Promise<void> {
  const write = (file: string, input: string): Promise<string> =>
    onHost(cluster, lab.routerName, ['tee', join(project, file)], { input });
  switch (step.kind) {
    case 'install':
      assert.ok(read('README.md').includes(`\n${step.command} `), 'readme.test.ts runs the same command');
      return;
    case 'write':
      await write(step.file, step.text);
      return;
    case 'edit': {
      const text = await onHost(cluster, lab.routerName, ['cat', join(project, step.file)]);
      assert.ok(text.includes(step.before), `${step.file} has no line "${step.before}"`);
      await write(step.file, text.replace(step.before, step.after));
      return;
    }
    case 'run': {
      const { code, stdout } = await asUser(cluster, `cd ${project}; exec 2>&1; ${step.command}`);
      const transcript = `$ ${step.command}\n${stdout}`;
      assert.ok(isShownAs(stdout, step.output), `${transcript}\nbut the page shows:\n${step.output}`);
      assert.equal(code !== 0, /^tsctl: /m.test(step.output), `${transcript}\nexit code ${code}`);
      if (step.command.startsWith('tsctl machine init')) await tolerateStalls(cluster);
      if (step.command.startsWith('tsctl machine add')) await startAuthority(cluster, 'hello.example.org');
    }
  }
}

test('the tutorial works as written, and prints what it shows', { skip }, async (context) => {
  const page = read('deploy/docs/getting-started.md');
  const cluster = await openOwnHosts('tutor', { hostCount: 3, managerCount: 3 });
  context.after(async () => {
    if (process.env['TALLSHIP_TEST_KEEP'] === undefined) await lab.down(cluster.lab);
  });
  await Promise.all([prepareReader(cluster), ...tutorialImages().map((image) => pushImage(cluster.lab, image))]);
  for (const step of readSteps(page)) await follow(cluster, step);
});
