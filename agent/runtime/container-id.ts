import { randomBytes } from 'node:crypto';

/** The short ID is the default hostname, and resolvers take one without a letter for an IP address. */
export function newContainerId(random: (size: number) => Buffer = randomBytes): string {
  for (;;) {
    const id = random(32).toString('hex');
    if (/[a-f]/.test(id.slice(0, 12))) return id;
  }
}
