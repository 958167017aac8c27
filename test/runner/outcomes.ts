import { relative } from 'node:path';
import type { TestEvent } from 'node:test/reporters';

/** Failures that only repeat a child's or a parent's. */
const derivedFailures = ['subtestsFailed', 'cancelledByParent'];

/**
 * A reporter for Node's test runner, whose lines `report.sh` reads. It prints `timeout` or `error` for each failure, because only a file
 * with nothing but timeouts is repeated. At the end it prints `passed FILE` for each file whose tests all ran and passed.
 */
// oxlint-disable-next-line import/no-default-export -- Node loads a reporter by its default export.
export default async function* outcomes(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const passed = new Set<string>();
  const notPassed = new Set<string>();
  for await (const event of events) {
    // Node reports an error that is thrown after its test has ended only as a diagnostic, and names no file.
    if (event.type === 'test:diagnostic' && event.data.message.startsWith('Error: ')) notPassed.add('');
    if (event.type !== 'test:pass' && event.type !== 'test:fail') continue;
    const file = relative('', event.data.file ?? '');
    if (event.type === 'test:pass') {
      (event.data.skip === undefined ? passed : notPassed).add(file);
      continue;
    }
    const { error } = event.data.details;
    const failureType = 'failureType' in error ? String(error.failureType) : '';
    if (failureType !== 'subtestsFailed') notPassed.add(file);
    if (derivedFailures.includes(failureType)) continue;
    // Node reports a hook that reaches its time limit only with this text.
    const cause: unknown = error.cause;
    const isHookTimeout =
      failureType === 'hookFailed' && typeof cause === 'string' && cause.startsWith('test timed out');
    const isWaitTimeout =
      typeof cause === 'object' && cause !== null && 'name' in cause && cause.name === 'TimeoutError';
    const isTimeout = isHookTimeout || isWaitTimeout || failureType === 'testTimeoutFailure';
    yield isTimeout ? 'timeout\n' : 'error\n';
  }
  // Node names the file that defines a test. A failure in a helper, or in no file, may belong to any test file.
  if ([...notPassed].some((file) => !file.includes('.test.'))) return;
  for (const file of passed.difference(notPassed)) yield `passed ${file}\n`;
}
