import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findTextDecisions } from './message-text.ts';
import { isTest } from './rules.ts';
import { readSources } from './sources.ts';

/** The functions and classes that may read the text of an error, and why. Most turn another program's message into a kind. */
const exemptions: Readonly<Record<string, string>> = {
  'agent/backup/restic-error.ts resticError': 'restic has no error codes',
  'agent/backup/restic.ts Restic': 'restic reports its own retries only in its output',
  'agent/build/steps/git.ts kindOfGitError': 'git has no error codes',
  'agent/membership/certificate.ts explainDates': 'grpc-js names the reason for a failed handshake only in its message',
  'agent/network/firewall/firewall.ts Firewall': 'iptables names its backend only in its output',
  'agent/runtime/processes/conmon.ts shellExitCode': 'the OCI runtime has no error codes',
  'agent/volume/tar.ts importArchive': 'tar reports some failures only in its output',
  'cli/client/remote/ssh-link.ts reuse': 'ssh has no error codes',
  'cli/client/remote/ssh-link.ts loginError': 'ssh has no error codes',
  'cli/commands/container/run.ts startFailureCode': "the Engine API passes on only the OCI runtime's message",
  'cli/compose/yaml-syntax.ts stopAtFirstError': 'the YAML parser has no code of its own for this case',
  'cli/machine/drivers/azure/refusals.ts explainRefusal': 'Azure uses one code for several causes',
  'cli/machine/drivers/digitalocean/quota.ts explainLimit': 'the provider has no code for the Droplet limit',
  'cli/run.ts hintFor': 'Commander passes on only its message',
  'deploy/hooks/digitalocean.ts digitalocean': 'the provider has no code for a locked address',
  'manager/health/check.ts withoutCutCommand': 'only avoids showing half of a command',
  'manager/health/checks/full-directory.ts isFull': 'restic has no error codes',
  'manager/notifications/webhook.ts quotesRequest': 'looks for secrets in a response before it is shown',
  'proto/model/health/port-problem.ts isStatedIn': 'only avoids naming a port twice',
  'proto/model/services/convergence.ts reasonOf': 'only avoids naming an exit code twice',
  'proto/rpc/rights/read-only.ts isWriteDeniedToReadOnly': 'the Engine API passes on only a status and a message',
  'proto/rpc/status.ts fromServiceError': 'grpc-js describes a failed connection only in its message',
};

const decidesOnText = (code: string): boolean =>
  findTextDecisions([{ path: 'a.ts', text: `import { known } from './b.ts'; ${code}` }]).length > 0;

test('a decision on the text of an error is recognized', () => {
  const decisions = [
    "error.message.includes('x')",
    'refusals.test(toAppError(error).message)',
    'message === known',
    "task.status.error !== 'it was cancelled'",
    "fault?.cause.startsWith('x')",
    '/x/.exec(failure.details)',
    'try { run(); } catch (thrown) { /x/.test(String(thrown)); }',
    "describeCause(thrown).toLowerCase().endsWith('x')",
    'function f() { const text = `${run.error}`; return text.match(/x/); }',
    'function f({ error: text }) { return known.has(text); }',
    "switch (status.message) { case 'has left': }",
    "['it failed'].includes(status.error || status.message)",
  ];
  assert.deepEqual(decisions.filter(decidesOnText), decisions);
});

test('codes, changes and empty texts are no such decisions', () => {
  const others = [
    "status.message === '' || error.reason === 'noLeader'",
    "trace.cause === 'policy'",
    'status.error !== previous.error',
    'function f(shown) { return shown.has(error.message); }',
    '/^Z_/.test(error.code)',
    "typeof message === 'string'",
  ];
  assert.deepEqual(others.filter(decidesOnText), []);
});

test('passing the text to a function that decides on it is a decision, unless that function is exempt', () => {
  const files = [
    { path: 'a.ts', text: "import { isBusy } from './b.ts';\nconst busy = isBusy(run.error);" },
    { path: 'b.ts', text: "export function isBusy(text) { return text.includes('busy'); }" },
  ];
  assert.deepEqual(findTextDecisions(files), [{ path: 'a.ts', line: 2, name: 'busy' }]);
  assert.deepEqual(
    findTextDecisions(files, (path) => path === 'b.ts'),
    [],
  );
});

test('programs decide on codes, reasons and fields, not on the text of an error', () => {
  const programs = readSources().filter(
    ({ path }) => /^(agent|cli|manager|proto|deploy\/hooks)\//.test(path) && !isTest(path),
  );
  const used = new Set<string>();
  const mayDecide = (path: string, name: string): boolean => {
    used.add(`${path} ${name}`);
    // Older peers, and records that releases wrote, have only the text, which cannot change.
    return path.includes('/legacy/') || `${path} ${name}` in exemptions;
  };
  const found = findTextDecisions(programs, mayDecide).filter(({ path, name }) => !mayDecide(path, name));
  assert.deepEqual(
    found.map(({ path, line, name }) => `${path}:${line} (${name})`),
    [],
  );
  assert.deepEqual(
    Object.keys(exemptions).filter((key) => !used.has(key)),
    [],
    'exemptions that nothing needs',
  );
});

test('only the readers of records ask the adapter for the wording of a fault', () => {
  const users = readSources().filter(({ path, text }) => !isTest(path) && /from '\S*\/fault-wording\.ts'/.test(text));
  assert.deepEqual(
    users.map(({ path }) => path),
    ['proto/model/health/recorded-faults.ts'],
  );
});
