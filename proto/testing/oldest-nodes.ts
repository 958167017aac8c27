import { existsSync } from 'node:fs';
import { skipUnless } from './requirements.ts';

/** The oldest Node.js releases that the client supports. `directory` holds `node` and `npm`; `skip` is for a test's options. */
export const oldestNodes = ['20.16.0', '22.3.0'].map((version) => {
  const directory = `/var/cache/tallship-test/nodes/${version}/bin`;
  const skip = skipUnless(existsSync(directory), `Node.js ${version} is not installed; run test/install-nodes`);
  return { version, directory, skip };
});
