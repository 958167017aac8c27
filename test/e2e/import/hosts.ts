/** A user with a project directory, a cluster, and a host named `old` that runs Debian's Docker. */
import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import * as lab from '../../../deploy/lab/index.ts';
import { findProgram, skipUnless } from '../../../proto/testing/requirements.ts';
import { dockerSocket, startDocker } from '../../bench/docker-daemon.ts';
import { dockerDirectories, peerFile } from '../../bench/newest-peers.ts';
import { skip as skipDocker } from '../../compat/compose-parity/engines.ts';
import { dockerCompose } from '../../compat/compose-peer.ts';
import type { OnCall } from '../../remedies/follow-remedy.ts';
import { onHost, tolerateStalls, type Cluster } from '../cluster.ts';
import { asReader, openReaderHosts } from '../guides/reader.ts';
import { onCallWith } from '../on-call.ts';
import { asUser, userHome } from '../ssh-access.ts';

export const skip =
  skipUnless(findProgram('sshd') && findProgram('sudo'), 'sshd or sudo is not installed') || skipDocker;

export const importCommand = 'tsctl stack import ssh://admin@old';
export const dockerRoot = '/var/lib/tallship/docker';
/** Each lab host has its own /var/lib/tallship, which is on a disk. */
export const oldProjects = '/var/lib/tallship/srv';

/** The lines with which an import begins each of its steps. */
export const steps = [
  'while the project runs',
  'sending the images',
  'stopping the project',
  'copying the last changes',
  'deploying stack',
  ' running',
];

export class ImportHosts {
  readonly cluster: Cluster;
  /** The lab's name for the Docker host. */
  readonly old: string;
  /** The project that the methods act on. */
  project = '';
  readonly #dockerConfig: object;

  private constructor(cluster: Cluster, dockerConfig: object) {
    this.#dockerConfig = dockerConfig;
    this.cluster = cluster;
    this.old = `h${cluster.hosts.length}`;
  }

  static async open(name: string, nodeCount: number, dockerConfig = {}): Promise<ImportHosts> {
    const hosts = new ImportHosts(await openReaderHosts(name, nodeCount + 1), dockerConfig);
    const { cluster } = hosts;
    await asReader(cluster, String.raw`printf 'Host old\n  HostName vm${nodeCount + 1}\n' >.ssh/config`);
    await Promise.all([hosts.startDocker(), asReader(cluster, 'tsctl machine init admin@vm1')]);
    await tolerateStalls(cluster);
    for (const host of cluster.hosts.slice(1, -1)) await hosts.join(host);
    return hosts;
  }

  async join(host: string): Promise<void> {
    const token = (await onHost(this.cluster, 'h1', ['tsctl', 'cluster', 'token', '-q', 'worker'])).trim();
    await onHost(this.cluster, host, ['tsctl', 'cluster', 'join', '--token', token, `${lab.mainAddress('h1')}:2377`]);
  }

  startDocker(): Promise<void> {
    return startDocker(this.cluster.lab, this.old, dockerDirectories(), this.#dockerConfig);
  }

  async restartDocker(): Promise<void> {
    await this.onOld('kill $(cat /run/docker.pid); while [ -e /run/docker.pid ]; do sleep 0.2; done');
    await this.startDocker();
  }

  /** Runs a script as root in the project's directory on the Docker host. */
  onOld(script: string, input = ''): Promise<string> {
    const prelude = `export DOCKER_HOST=unix://${dockerSocket} DOCKER_CONFIG=/run/docker-config DOCKER_BUILDKIT=0
      docker() { ${peerFile('usr/bin/docker')} "$@"; }
      compose() { ${dockerCompose} --progress quiet "$@"; }
      mkdir -p ${oldProjects}/${this.project}; cd ${oldProjects}/${this.project}`;
    const command = ['bash', '--norc', '-e', '-o', 'pipefail', '-c', `${prelude}\n${script}`];
    return lab.exec(this.cluster.lab, this.old, command, { input, timeoutMs: 600_000 });
  }

  /** Runs a script in the project's directory on the user's computer, and returns all its output. */
  shell(script: string): Promise<string> {
    return asReader(this.cluster, `exec 2>&1; ${script}`, this.project);
  }

  get onCall(): OnCall {
    return onCallWith((command) => asUser(this.cluster, command));
  }

  async fails(script: string): Promise<string> {
    const { code, stdout } = await asUser(this.cluster, `exec 2>&1; cd ${this.project}; ${script}`);
    assert.notEqual(code, 0, stdout);
    return stdout;
  }

  async writeLocal(name: string, input: string): Promise<void> {
    await this.shell(`mkdir -p ${dirname(name)}; touch ${name}`);
    await onHost(this.cluster, lab.routerName, ['tee', join(userHome, this.project, name)], { input });
  }

  /** Writes a project on both sides, and selects it. */
  async writeProject(project: string, files: Readonly<Record<string, string>>): Promise<void> {
    this.project = project;
    for (const [name, text] of Object.entries(files))
      await Promise.all([this.writeLocal(name, text), this.onOld(`mkdir -p ${dirname(name)}; cat >${name}`, text)]);
  }

  /** Starts an import, and signals its process group, as a terminal does, when it prints `line` as progress. Returns its output. */
  async interruptAt(line: string, signal: 'INT' | 'KILL' | 'STOP', flags = ''): Promise<string> {
    const script = `{ setsid -w sh -c 'echo $$ >../import.pid; exec ${importCommand} ${flags}' 2>&1 >/dev/null; echo "exit code $?"; } |
      while IFS= read -r line; do
        echo "$line"
        if [[ $line == *'${line}'* && -z $sent ]]; then sent=1; kill -${signal} -- -$(cat ../import.pid); fi
      done`;
    await this.writeLocal('../interrupt', script);
    return this.shell('bash --norc ../interrupt');
  }

  /** Prints the names, attributes and contents of the files below some paths of the Docker host. */
  listFiles(...paths: readonly string[]): Promise<string> {
    const entries = String.raw`-printf '%p %y %U:%G %m %s %T@ %C@\n' -type f -exec md5sum {} +`;
    return this.onOld(`find ${paths.join(' ')} ${entries} | sort`);
  }

  /** The files below some paths that have changed since the project's last container stopped. */
  changedSinceStop(...paths: readonly string[]): Promise<string> {
    const stop = `$(docker inspect -f '{{.State.FinishedAt}}' $(compose ps -aq) | sort | tail -1)`;
    return this.onOld(`find ${paths.join(' ')} -newerct "${stop}"`);
  }

  /** Each container's name, whether it runs, and its restart policy. */
  containers(): Promise<string> {
    const format = '{{.Name}} {{.State.Running}} {{.HostConfig.RestartPolicy}}';
    return this.onOld(`docker inspect -f '${format}' $(compose ps -aq) | sort`);
  }

  /** Runs the commands in backticks that a refusal suggests. */
  async followAdvice(output: string): Promise<void> {
    const commands = [...output.matchAll(/`(tsctl [^`]*)`/g)].map(([, command = '']) => command);
    assert.ok(commands.length > 0, output);
    await this.shell(commands.map((one) => one.replace('--leftover', '$& --yes')).join('\n'));
  }
}
