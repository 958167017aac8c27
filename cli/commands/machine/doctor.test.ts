import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { systemClock, type Clock } from '../../../proto/base/clock.ts';
import { runTsctl, type Outcome } from '../../testing/run-tsctl.ts';

/** The host `frozen` accepts the login, and then blocks in the script that reads its disks. The other host answers after that. */
const ssh = `#!/bin/bash
[[ " $* " = *' -G '* ]] && exit
[[ " $* " = *' -O '* ]] && exit
IFS= read -rd '' script
echo '--- tallship ---'
case $script in
  *'id -un'*) printf '%s\\n' root root ;;
  *'date +%s'*) date +%s ;;
  *'tsctl info'*)
    [[ $* = *frozen* ]] && touch blocked && exec sleep 600
    until [ -e blocked ]; do sleep 0.05; done
    printf '%s\\n' 'uname Linux sound 6.12.9 x86_64' 'disk /dev/vda 8000000 1 7000000' ;;
esac
`;

/** Runs `doctor` on a clock whose timers fire only when the test says so. */
async function start(t: TestContext, flags: string) {
  const cwd = await mkdtemp(join(tmpdir(), 'ts-cli-'));
  await writeFile(join(cwd, 'ssh'), ssh, { mode: 0o755 });
  const sockets = { TALLSHIP_MANAGER_SOCKET: join(cwd, 'manager'), TALLSHIP_AGENT_SOCKET: join(cwd, 'agent') };
  const env = { ...sockets, TALLSHIP_CLIENT_CONFIG: cwd, PATH: `${cwd}:/usr/bin:/bin` };
  const timers = new Set<{ readonly delayMs: number; readonly fire: () => void }>();
  const clock: Clock = {
    ...systemClock,
    now: () => systemClock.now(),
    after(delayMs, fire) {
      const timer = { delayMs, fire };
      timers.add(timer);
      return () => void timers.delete(timer);
    },
  };
  const interrupt = new AbortController();
  t.after(() => (interrupt.abort(), rm(cwd, { recursive: true })));
  let output = '';
  const options = { env, cwd, clock, signal: interrupt.signal, onOutput: (text: string) => (output += text) };
  const outcome: Promise<Outcome> = runTsctl(`doctor frozen sound ${flags}`, options);
  const until = async (isDone: () => boolean): Promise<void> => {
    while (!isDone()) await setTimeout(20, undefined, { signal: t.signal });
  };
  const waiting = (delayMs: number) => [...timers].filter((timer) => timer.delayMs === delayMs);
  // The sound host has four steps, and the frozen one stays in its second.
  await until(() => waiting(60_000).length === 6);
  const expire = (due: ReturnType<typeof waiting>): void =>
    due.forEach((timer) => timers.delete(timer) && timer.fire());
  return {
    outcome,
    /** Lets the table's delay pass, and returns the output once it has `text`. */
    printed: async (text: string): Promise<string> => {
      await until(() => (expire([...waiting(10_000), ...waiting(1000)]), output.includes(text)));
      return output;
    },
    /** Lets the deadlines of the first two steps of both hosts pass. */
    expireSteps: () => expire(waiting(60_000).slice(0, 4)),
    expireDelay: () => expire(waiting(10_000)),
  };
}

test(
  'a frozen host does not hold back the rows of another, and its silence is an error',
  { timeout: 60_000 },
  async (t) => {
    const { outcome, printed, expireSteps } = await start(t, '');
    assert.match(await printed('note: waiting for frozen'), /^sound +disk +ok/m);
    expireSteps();
    const { code, out } = await outcome;
    const [header = '', ...lines] = out.trimEnd().split('\n');
    assert.match(lines.at(-1) ?? '', /^frozen +ssh +error +reading the host's disks.* did not finish within 60s$/);
    for (const line of lines) assert.match(line.slice(header.indexOf('STATUS')), /^(ok|warning|error) /);
    assert.equal(lines.filter((line) => /^sound +disk/.test(line)).length, 1);
    assert.equal(code, 1);
  },
);

test('JSON stays one sorted array when a host is frozen', { timeout: 60_000 }, async (t) => {
  const { outcome, expireDelay, expireSteps } = await start(t, '-o json');
  expireDelay();
  expireSteps();
  const { code, out } = await outcome;
  const rows = JSON.parse(out) as { machine: string }[];
  assert.deepEqual([code, [...new Set(rows.map(({ machine }) => machine))]], [1, ['frozen', 'sound']]);
});
