import { existsSync } from 'node:fs';
import { skipUnless } from './requirements.ts';

/**
 * The oldest Node.js releases on which the client must work: those that earlier releases ran on, and the one that the manual asks for.
 * `directory` holds `node` and `npm`; `skip` is for a test's options.
 */
export const oldestNodes = ['20.16.0', '22.3.0', '26.0.0'].map((version) => {
  const directory = `/var/cache/tallship-test/nodes/${version}/bin`;
  const skip = skipUnless(existsSync(directory), `Node.js ${version} is not installed; run test/install-nodes`);
  return { version, directory, skip };
});
