/** The conditions that an agent reports in `NodeDescription.conditions`, one for each of its tests that does not pass. */
export const hostFaults = {
  'disk-unwritable': ({ path, error }: Record<'path' | 'error', string>): string =>
    `${path} cannot be written: ${error}`,
  // `isRefused` is set if the test's write returned an error, and absent if it has only not answered.
  'pool-unwritable': ({ error }: { error: string; isRefused?: 'true' }): string =>
    `the pool of replicated volumes cannot be written: ${error}`,
  'runtime-broken': ({ error }: Record<'error', string>): string => `the container runtime does not work: ${error}`,
  'socket-dead': ({ path, error }: Record<'path' | 'error', string>): string =>
    `the socket ${path} accepts no connections: ${error}`,
  'manager-down': ({ error }: Record<'error', string>): string =>
    `the manager does not run: ${error}; the agent starts it again once the cause is gone`,
  'test-inconclusive': ({ test, reason }: Record<'test' | 'reason', string>): string => `the test of ${test} ${reason}`,
};
