import type { StartMockCloud } from './mock-cloud.ts';

export interface MockModule {
  readonly start: StartMockCloud;
  /** Set if the mock needs a program that is not installed. */
  readonly skip?: string | false;
}

export function loadMock(driver: string): Promise<MockModule> {
  return import(`./${driver}/mock.ts`);
}

export function loadMocks<Name extends string>(drivers: readonly Name[]): Promise<(MockModule & { driver: Name })[]> {
  return Promise.all(drivers.map(async (driver) => ({ driver, ...(await loadMock(driver)) })));
}
