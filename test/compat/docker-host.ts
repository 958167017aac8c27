import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as lab from '../../deploy/lab/index.ts';
import type { RunResult } from '../../deploy/lab/index.ts';
import { runResult } from '../../deploy/lab/run.ts';
import { makeImage } from '../../deploy/stacks/make-image.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';

/** Catches hangs only: no command here should take a tenth of it. */
const waitLimitMs = 120_000;

/** The `skip` option of tests that need the docker CLI. */
export const noClient = skipUnless(findProgram('docker'), 'the docker CLI is not installed; run test/install-programs');

/** Hosts with an agent each and a registry, `registry:5000`, for Docker's command line. */
export interface DockerHosts {
  /** Runs a line of shell on a host, where `docker` talks to the host's agent and `$TMPDIR` is the test's own. */
  run(line: string, host?: string): Promise<RunResult & { readonly text: string }>;
  /** Where the agent's API can be reached from here. */
  socketOf(host: string): Promise<string>;
  close(): Promise<void>;
}

/** Boots the hosts, `h1` and so on; the first has the image `box:1`, with all commands of busybox. */
export async function openDockerHosts(hostCount = 2): Promise<DockerHosts> {
  const name = process.env['TALLSHIP_TEST_LAB'] ?? `compat-${process.pid}`;
  // One that an interrupted run has left would be in the way.
  const old = await lab.loadLab(name).catch(() => undefined);
  if (old !== undefined) await lab.down(old);
  const programs = process.env['TALLSHIP_TEST_BUNDLE'];
  const hosts = lab.describeLab({ name, hostCount, managerCount: 0, ...(programs && { programs }) }, undefined);
  const folder = await mkdtemp(join(tmpdir(), 'ts-compat-'));
  const environment = [
    'DOCKER_HOST=unix:///run/tallship/agent.sock',
    `DOCKER_CONFIG=${folder}/config`,
    // The classic way to build: every version of the client has it, BuildKit needs a plugin.
    'DOCKER_BUILDKIT=0',
    `TMPDIR=${folder}`,
  ];
  const close = async (): Promise<void> => {
    await lab.down(hosts);
    await rm(folder, { recursive: true, force: true });
  };
  const run: DockerHosts['run'] = async (line, host = 'h1') => {
    // Not the lab's own way in: that also changes the control groups, which takes longer than most of these commands.
    const spaces = ['-t', `${await lab.initOf(hosts, host)}`, '--mount', '--uts', '--ipc', '--pid', '--net'];
    const command = ['env', '-C', '/', ...environment, 'bash', '--norc', '-c', `exec 2>&1; ${line}`];
    const result = await runResult('nsenter', [...spaces, '--', ...command], { timeoutMs: waitLimitMs });
    return { ...result, text: `${result.stdout}${result.stderr}`.replaceAll('\r', '').trim() };
  };
  try {
    await lab.up(hosts, 'agent');
    await Promise.all(lab.hostNames(hosts.spec).map((host) => lab.waitForAgent(hosts, host)));
    await makeImage({ name: 'box:1', programs: [], command: ['sh'] }, join(folder, 'box.tar'));
    const { code, text } = await run('docker load -i $TMPDIR/box.tar && rm $TMPDIR/box.tar');
    if (code !== 0) throw new Error(text);
  } catch (error) {
    await close();
    throw error;
  }
  const socketOf = async (host: string): Promise<string> =>
    `/proc/${await lab.initOf(hosts, host)}/root/run/tallship/agent.sock`;
  return { run, socketOf, close };
}
