/**
 * An empty restic repository with the password `key`. `restic init` chooses scrypt parameters that cost every later command half a second
 * of CPU time. This repository's master key is encrypted with the cheapest ones, in the key format of restic's design document.
 */
import { hash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const config =
  '/FgOTUxNwzXeNFvS5OYGM0Tgy+bTKXjSQbrWPAcFHqKpGiusDd5foZ2Douh5Gg2DWyCxSy8zYQgALWyIzyL1FvH1295GH8C5mgUwlHxqnPxg0ZzGQ0GYh45Ka1LbOumEXTfCakBKyTpUtwxqy4DC8+xJau9Yl+yIDkz3QdgsA7gN5Ng+3OhSA9K8hM2xfv7Tz0hM1VMXk2xZS44=';
const key = JSON.stringify({
  kdf: 'scrypt',
  N: 2,
  r: 1,
  p: 1,
  salt: 'P8NvO/9yMdIjBAwpAiIAKyQ7bHVcn0o6WNN6RVgKf5jhaCFb6K1PVCgNysgIXaWXAvGfoa6B3oY6Nsfqe7xLoA==',
  data: 'mDBYGQmwi67dABRPRYFFtNE9iT8GOOkdBfale37StsZUUmw6vj5d5Qeg11brEEUsH7edNg7wTaArtHLXPf6g+gjH6BcOeTEg+JYukLIamggsmNGy6C6d2RcWvnBay4CR1UseAUD6GJIlnIq9ybacvqzJn6c4VhK4XR4KTbPmGCdkHRyqd2IqKE8zlosvkGFZA5VzbGxk+3ZDR5401gULgA==',
});

export function writeEmptyRepository(path: string): void {
  for (const name of ['data', 'index', 'keys', 'locks', 'snapshots']) mkdirSync(join(path, name), { recursive: true });
  writeFileSync(join(path, 'config'), config, 'base64');
  writeFileSync(join(path, 'keys', hash('sha256', key)), key);
}
