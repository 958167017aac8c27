import './no-route.ts';
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { cloudDriverNames } from '../../cli/machine/drivers/index.ts';
import type { Outcome } from '../../cli/testing/run-tsctl.ts';
import type { MockRequest, MockResponse, StartMockCloud } from './mock-cloud.ts';
import { loadMocks } from './mocks.ts';
import { simulatedMs, skipSleeps, Trial } from './trial.ts';

const destroy = 'destroy --group shop --delete-data';
const create = ({ place }: Trial): string => `create ${place} --group shop vm1 vm2`;
const keyOf = ({ method, url, body }: MockRequest): string => `${method} ${url.href} ${body}`;

skipSleeps();

/** From the next write on, each read gets the same answer as the first time, so no operation ends. */
function freezeAfterWrite({ server, cloud }: Trial): void {
  const answers = new Map<string, Promise<MockResponse>>();
  let isFrozen = false;
  server.intercept = (request, handle) => {
    isFrozen ||= cloud.isWrite(request);
    if (!isFrozen || cloud.isWrite(request)) return handle();
    const answer = answers.get(keyOf(request)) ?? handle();
    answers.set(keyOf(request), answer);
    return answer;
  };
}

async function expectTimeout(trial: Trial, line: string): Promise<Outcome> {
  const [startMs, simulatedStartMs] = [performance.now(), simulatedMs()];
  const outcome = await trial.try(`${line} --timeout 30s`);
  const seconds = (performance.now() - startMs) / 1000;
  assert.equal(outcome.code, 5, `${line}\n${outcome.err}`);
  assert.ok(seconds >= 30, `${line} ended after ${seconds} seconds`);
  assert.ok(simulatedMs() - simulatedStartMs < 120_000, `${line} slept for ${simulatedMs() - simulatedStartMs} ms`);
  return outcome;
}

function testRetries(start: StartMockCloud): void {
  it('waits when every write and some reads hit the rate limit', async () => {
    await using trial = await Trial.start(start);
    const limitedAtMs = new Map<string, number>();
    const pausesMs: number[] = [];
    let count = 0;
    trial.server.intercept = async (request, handle) => {
      const sinceMs = limitedAtMs.get(keyOf(request));
      if (sinceMs === undefined && (trial.cloud.isWrite(request) || (count += 1) % 5 === 0)) {
        limitedAtMs.set(keyOf(request), performance.now());
        return trial.cloud.refusal('rateLimit', 'Slow down');
      }
      limitedAtMs.delete(keyOf(request));
      if (sinceMs !== undefined) pausesMs.push(performance.now() - sinceMs);
      return handle();
    };
    assert.match((await trial.run(create(trial))).err, /Slow down.*trying again/);
    assert.deepEqual(trial.states(), ['vm1 running', 'vm2 running']);
    await trial.run(destroy);
    assert.deepEqual(await trial.cloud.resources(), []);
    assert.ok(Math.min(...pausesMs) >= 1000, `a request was repeated after ${Math.min(...pausesMs)} ms`);
  });

  for (const kind of ['rateLimit', 'serverError'] as const) {
    it(`gives up after six attempts for a lasting ${kind}`, async () => {
      await using trial = await Trial.start(start);
      trial.server.intercept = async () => trial.cloud.refusal(kind, 'Try later');
      const { code, err } = await trial.try(create(trial));
      assert.notEqual(code, 0);
      assert.match(err, /^tsctl: .*Try later/m);
      const attempts = Map.groupBy(trial.server.requests, keyOf).values();
      assert.equal(Math.max(...attempts.map(({ length }) => length)), 6);
    });
  }

  it("keeps the provider's message about a quota, and bills only the VM that exists", async () => {
    await using trial = await Trial.start(start);
    await trial.run(`create ${trial.place} --group shop vm1`);
    const message = 'Creating this VM would exceed your limit of 1';
    trial.server.intercept = async (request, handle) =>
      trial.cloud.isWrite(request) && request.body.includes('shop-vm2')
        ? trial.cloud.refusal('quota', message)
        : handle();
    const { code, err } = await trial.try(create(trial));
    assert.equal(code, 1);
    assert.match(err, new RegExp(`${message}[^]*still billed:[^]*VM vm1`));
    assert.doesNotMatch(err, /trying again|VM vm2/);
  });

  it('deletes a group whose first VM was refused', async () => {
    await using trial = await Trial.start(start);
    const before = await trial.cloud.resources();
    trial.server.intercept = async (request, handle) =>
      trial.cloud.isWrite(request) && request.body.includes('shop-vm1')
        ? trial.cloud.refusal('quota', 'No VM is allowed')
        : handle();
    assert.equal((await trial.try(create(trial))).code, 1);
    trial.heal();
    await trial.run(`${destroy} --timeout 2m`);
    assert.deepEqual(await trial.cloud.resources(), before);
  });
}

function testSlowOperations(start: StartMockCloud): void {
  it('stops waiting for a boot at --timeout, and goes on when it is repeated', async () => {
    await using trial = await Trial.start(start);
    writeFileSync(join(trial.home, 'unreachable'), '');
    const { err } = await expectTimeout(trial, create(trial));
    assert.match(err, /timed out: .*Connection refused[^]*still billed:[^]*VM vm1/);
    rmSync(join(trial.home, 'unreachable'));
    await trial.run(create(trial));
    assert.deepEqual(trial.states(), ['vm1 running', 'vm2 running']);
  });

  it('stops waiting for the provider at --timeout, and goes on when it is repeated', async () => {
    await using trial = await Trial.start(start);
    await trial.run(`create ${trial.place} --group shop vm1`);
    const steps = [
      { line: 'stop vm1', states: ['vm1 stopped'] },
      { line: 'start vm1', states: ['vm1 running'] },
      { line: create(trial), states: ['vm1 running', 'vm2 running'] },
      { line: destroy, states: ['vm1 deleted', 'vm2 deleted'] },
    ];
    for (const { line, states } of steps) {
      freezeAfterWrite(trial);
      await expectTimeout(trial, line);
      trial.heal();
      await trial.run(line);
      assert.deepEqual(trial.states(), states);
    }
    assert.deepEqual(await trial.cloud.resources(), []);
  });
}

for (const { driver, start, skip = false } of await loadMocks(cloudDriverNames)) {
  describe(`tsctl machine with ${driver}`, { skip }, () => {
    testRetries(start);
    testSlowOperations(start);
  });
}
