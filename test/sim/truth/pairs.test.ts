import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Fault, FaultKind, Host } from '../../truth/plan.ts';
import { runTruth } from './run.ts';

function fault(kind: FaultKind, delayMs: number, host: Host = 'h2'): Fault {
  return { kind, host, peer: host === 'h2' ? 'h3' : 'h2', share: 0.37, delayMs };
}

/** Plays a plan, which must pass, and returns its transcript. The seed decides where the tasks run. A crashing task runs for 40 s. */
async function transcriptOf(seed: number, ...plan: Fault[]): Promise<string> {
  const lines: string[] = [];
  const { violation } = await runTruth(
    {
      seed,
      lifetimeMs: 40_000,
      listener: ({ who, text }) => {
        if (who === 'truth') lines.push(text);
      },
    },
    plan,
  );
  assert.ifError(violation);
  return lines.join('\n');
}

test('a domain is listed while a proxy without an agent uses a task that nothing checks', async () => {
  const transcript = await transcriptOf(7107, fault('agent-dead', 0), fault('crash-loop', 5000));
  assert.match(
    transcript,
    /domain-failing \(under node-down\/node2\): shop.test is served unchecked on node2.* restart tsagent/,
  );
  assert.doesNotMatch(transcript, /auth.test/);
});

test('a domain is listed once every task that a proxy without an agent knows has ended', async () => {
  const transcript = await transcriptOf(
    1,
    fault('drain', 0, 'h3'),
    fault('agent-dead', 20_000, 'h3'),
    fault('good-deploy', 20_000),
  );
  assert.match(
    transcript,
    /shop.test is failing in part: the proxy on node3 gets no updates; every task that it knows has ended/,
  );
});

test('short restarts do not hide the requests that fail between them', async () => {
  const transcript = await transcriptOf(8009, fault('crash-loop', 0), fault('database-stopped', 20_000));
  assert.match(transcript, /^ +[456]\ds \+ requests-failing/m);
});

test('a hung job leaves the list once its host has died and another host has completed the run', async () => {
  const transcript = await transcriptOf(7155, fault('job-hangs', 0), fault('host-dead', 70_000, 'h3'));
  assert.match(transcript, /\+ job-late.*plant host-dead.*- job-late.*heal job-hangs/s);
});

test('a deploy that was rolled back points to the failing database that it needs', async () => {
  const transcript = await transcriptOf(7042, fault('good-deploy', 13_000), fault('database-down', 5000));
  assert.match(
    transcript,
    /\+ deploy-failed.*it needs shop_db, which is failing -> tsctl service logs --tail 50 shop_db/,
  );
});

test('a deploy that was rolled back for its failed requests points to the log of the service', async () => {
  const transcript = await transcriptOf(7042, fault('failing-release', 0));
  assert.match(transcript, /\+ deploy-failed.*rolled back.* -> tsctl service logs --tail 50 shop_web/);
});
