import type { TestEvent } from 'node:test/reporters';

/** Failures that only repeat a child's or a parent's. */
const derivedFailures = ['subtestsFailed', 'cancelledByParent'];

/** A reporter for Node's test runner: one line per failure, `timeout` or `error`. `test/run` repeats a file only after timeouts alone. */
// oxlint-disable-next-line import/no-default-export -- Node loads a reporter by its default export.
export default async function* failureKinds(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  for await (const event of events) {
    if (event.type !== 'test:fail') continue;
    const { error } = event.data.details;
    const failureType = 'failureType' in error ? String(error.failureType) : '';
    if (derivedFailures.includes(failureType)) continue;
    const isTimeout = failureType === 'testTimeoutFailure' || error.cause?.name === 'TimeoutError';
    yield isTimeout ? 'timeout\n' : 'error\n';
  }
}
