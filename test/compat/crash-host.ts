import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import type { Random } from '../../proto/base/random.ts';
import type { DockerHosts } from './docker-host.ts';
import { removeAll, setUp, traces, useAll, work } from './crash-work.ts';

/** How long the clients have worked at most when the agent is killed. */
const workMsMax = 3000;
const settleMsMax = 60_000;
/** While this file exists, the lab does not restart the agent. */
const agentOff = '/run/lab/agent.off';
const lasting = ['stays-local', 'stays-json'];

/** An agent that is killed while clients keep it busy. Every check throws with what it found. */
export class CrashHost {
  readonly #host: DockerHosts;
  #pids = '';
  #clean = '';

  private constructor(host: DockerHosts) {
    this.#host = host;
  }

  static async prepare(host: DockerHosts): Promise<CrashHost> {
    const own = new CrashHost(host);
    await own.#run(setUp);
    await own.#run(removeAll);
    own.#pids = await own.#pidsOf(lasting);
    own.#clean = await own.#run(traces);
    return own;
  }

  /** Kills the agent at a random moment and checks what the next one makes of it. Resolves to that moment. */
  async crash(random: Random): Promise<number> {
    const afterMs = Math.round(random() * workMsMax);
    const clients = Object.entries(work).map(([name, line]) => this.#workOn(name, line));
    await delay(afterMs);
    const before = await this.#lastLines();
    await this.#run(`pid=$(cat /run/lab/agent.pid); : >${agentOff}; kill -9 $pid`);
    const failures = (await Promise.all(clients)).flat();
    assert.ok(failures.length === 0, failures.join('\n\n'));
    await this.#run(`rm ${agentOff}; until docker version >/dev/null; do sleep 0.3; done`);
    await this.#checkLasting(before);
    await this.#run(useAll);
    await this.#run(removeAll);
    await this.#checkClean();
    return afterMs;
  }

  /** A client may fail only after the kill. Its output cannot show that: `docker exec` then exits without a message. */
  async #workOn(name: string, line: string): Promise<string[]> {
    const { code, text } = await this.#host.run(`while ${line}; do :; done; test -e ${agentOff}`);
    return code === 0 ? [] : [`${name} hung, or failed before the agent was killed:\n${text.slice(-2000)}`];
  }

  /** Containers run on as the same processes, and their logs have no gap. */
  async #checkLasting(before: readonly number[]): Promise<void> {
    assert.equal(await this.#pidsOf(lasting), this.#pids);
    const after = await this.#lastLines();
    for (const [index, name] of lasting.entries()) {
      const [old = 0, now = 0] = [before[index], after[index]];
      assert.ok(now > old, `the log of ${name} stopped growing: from line ${old} to ${now}`);
      await this.#run(`docker logs ${name} | awk '$1 != NR - 1 { print "line", NR, "is", $0; exit 1 }'`);
    }
  }

  async #checkClean(): Promise<void> {
    const deadline = performance.now() + settleMsMax;
    for (;;) {
      const now = await this.#run(traces);
      if (now === this.#clean) return;
      if (performance.now() > deadline) assert.fail(`leaked or missing:\n${difference(this.#clean, now)}`);
      await delay(200);
    }
  }

  async #pidsOf(names: readonly string[]): Promise<string> {
    return this.#run(`docker inspect -f '{{.State.Status}} {{.State.Pid}}' ${names.join(' ')}`);
  }

  #lastLines(): Promise<number[]> {
    return Promise.all(lasting.map(async (name) => Number(await this.#run(`docker logs --tail 1 ${name}`))));
  }

  async #run(line: string): Promise<string> {
    const { code, text } = await this.#host.run(line);
    assert.equal(code, 0, `${line}\n${text.slice(-4000)}`);
    return text;
  }
}

function difference(before: string, after: string): string {
  const [old, fresh] = [before, after].map((text) => new Set(text.split('\n')));
  const lines = [...(fresh ?? [])].filter((line) => old?.has(line) !== true).map((line) => `+ ${line}`);
  return [...lines, ...[...(old ?? [])].filter((line) => fresh?.has(line) !== true).map((line) => `- ${line}`)].join(
    '\n',
  );
}
