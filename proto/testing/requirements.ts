import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

/** Where `test/install-programs` puts the programs that Debian does not package. */
const testPrograms = '/var/cache/tallship-test/bin';

/** The absolute path of a program that a test needs, or undefined when it is not installed. */
export function findProgram(name: string): string | undefined {
  const directories = [testPrograms, ...(process.env['PATH'] ?? '').split(delimiter)];
  return directories.map((directory) => join(directory, name)).find((path) => existsSync(path));
}

/** The value for a test's `skip` option: false when the requirement is met, otherwise the reason, which `test/run` reports. */
export function skipUnless(requirement: unknown, reason: string): string | false {
  return requirement ? false : `SKIPPED: ${reason}`;
}

/** Installs a program that only a few tests need, if it is missing. Returns the value for a test's `skip` option. */
export function installOnDemand(
  name: 'postgis' | 'haproxy-forky' | 'nats-server' | 'docker-compose' | 'discovery',
): string | false {
  const { status, stderr } = spawnSync('bash', [join(import.meta.dirname, '../../test/install-programs'), name]);
  return skipUnless(status === 0, `\`test/install-programs ${name}\` has failed: ${String(stderr)}`);
}
