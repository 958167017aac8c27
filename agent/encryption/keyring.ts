import { existsSync } from 'node:fs';
import { open, readFile, rename, rm, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { Cipher, cipherOf, createKey } from '../../proto/base/cipher.ts';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import type { KeySettings } from '../../proto/gen/tallship/v1/KeySettings.ts';
import { lockedMessage } from '../../proto/model/cluster/autolock.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { fsyncPath, writeFileAtomic } from '../host/index.ts';

const schema = z.object({
  generation: z.number(),
  unlockKey: z.string(),
  /** The data keys, newest first. More than one key means that a rotation is unfinished. */
  dataKeys: z.tuple([z.string()], z.string()),
  /** The previous unlock keys. Scheduled snapshots may need them until the rotation is finished. */
  earlierUnlockKeys: z.array(z.string()),
});
type Keys = z.infer<typeof schema>;

export interface KeyringOptions {
  readonly stateDirectory: string;
  /** A directory in memory, whose files survive a restart of the agent but not a reboot. */
  readonly runDirectory: string;
}

/** Thrown when the node lacks a key that it needs to decrypt its state. */
export class LockedError extends AppError {
  constructor(message: string) {
    super('unavailable', message);
  }
}

/** The unlock key is missing or wrong. */
export class UnlockKeyError extends LockedError {}

/**
 * The data keys of this node's manager, in one file that autolock encrypts with the unlock key. A key is durable before its first use,
 * and stays until no file needs it.
 */
export class Keyring {
  readonly #path: string;
  readonly #inMemory: { readonly unlockKeys: string; readonly tlsKey: string };
  readonly #lock = new KeyedLock();
  #keys: Keys | undefined;

  constructor({ stateDirectory, runDirectory }: KeyringOptions) {
    this.#path = join(stateDirectory, 'agent/keyring.json');
    this.#inMemory = { unlockKeys: join(runDirectory, 'unlock-keys'), tlsKey: join(runDirectory, 'unlocked-node.key') };
  }

  /** The loaded keys. Undefined on a worker, and while the node is locked. */
  get keys(): Readonly<Keys> | undefined {
    return this.#keys;
  }

  /** Reads the file, with the given unlock key or the one that was used since the last boot. Throws `LockedError`. */
  async load(unlockKey?: string): Promise<void> {
    if (!existsSync(this.#path)) return;
    const candidates = unlockKey ?? (await readFile(this.#inMemory.unlockKeys, 'utf8').catch(() => ''));
    const cipher = cipherOf(candidates.split('\n'));
    const text = await readFile(this.#path, 'utf8');
    const message = messageOf(text);
    if (message !== undefined && cipher?.hasKeyFor(message) !== true) throw new UnlockKeyError(lockedMessage);
    const keys = schema.safeParse(parseJson(message === undefined ? text : cipher?.decrypt(message, 'keyring'))).data;
    if (keys === undefined) throw this.#lost('is damaged');
    await this.#remember(keys);
    this.#keys = keys;
  }

  /** Returns the data keys, newest first. It creates the first key if there is none. */
  dataKeys(): Promise<readonly string[]> {
    return this.#lock.run('', async () => {
      if (this.#keys === undefined) await this.load();
      const keys = this.#keys ?? { generation: 0, unlockKey: '', dataKeys: [createKey()], earlierUnlockKeys: [] };
      if (!existsSync(this.#path)) await this.#save(keys);
      return keys.dataKeys;
    });
  }

  /**
   * Adds a data key if the cluster's key settings have a newer generation number than this keyring. Older settings are ignored, because a
   * manager briefly reports them while it replays its Raft log.
   */
  beginRotation({ generation, unlockKey }: KeySettings): Promise<void> {
    return this.#lock.run('', async () => {
      const before = this.#keys;
      if (before === undefined || generation <= before.generation) return;
      const earlierUnlockKeys = [before.unlockKey, ...before.earlierUnlockKeys].filter((key) => key !== '');
      await this.#save({ generation, unlockKey, dataKeys: [createKey(), ...before.dataKeys], earlierUnlockKeys });
    });
  }

  /** Drops the earlier keys, once everything is encrypted with `dataKey`. */
  finishRotation(dataKey: string): Promise<void> {
    return this.#lock.run('', async () => {
      if (this.#keys?.dataKeys[0] === dataKey)
        await this.#save({ ...this.#keys, dataKeys: [dataKey], earlierUnlockKeys: [] });
    });
  }

  /** Deletes the keys. Call it only after the manager's state has been deleted or set aside. */
  forget(): Promise<void> {
    return this.#lock.run('', async () => {
      this.#keys = undefined;
      if (!existsSync(this.#path)) return;
      for (const path of [this.#path, ...Object.values(this.#inMemory)]) await rm(path, { force: true });
      await fsyncPath(dirname(this.#path));
    });
  }

  /**
   * Encrypts the node's credentials if autolock is on, because anyone with a manager's TLS key could fetch the state from the other
   * managers.
   */
  encryptCredentials(text: string): string {
    return this.#keys?.unlockKey ? encryptText(this.#keys.dataKeys[0], text, 'credentials') : text;
  }

  /** Decrypts the node's credentials if they are encrypted. Throws `LockedError` if the key is missing or does not match. */
  decryptCredentials(text: string): string {
    const message = messageOf(text);
    if (message === undefined) return text;
    const clear = cipherOf(this.#keys?.dataKeys)?.decrypt(message, 'credentials');
    if (clear === undefined) throw this.#lost("is missing or does not match this node's credentials");
    return clear.toString();
  }

  /** Writes the TLS private key. With autolock, the key is written to a file in memory, and `path` becomes a symbolic link to that file. */
  async writeTlsKey(path: string, pem: string): Promise<void> {
    if (!this.#keys?.unlockKey) return writeFileAtomic(path, pem);
    await writeFileAtomic(this.#inMemory.tlsKey, pem);
    await rm(`${path}.tmp`, { force: true });
    await symlink(this.#inMemory.tlsKey, `${path}.tmp`);
    await rename(`${path}.tmp`, path);
    await fsyncPath(dirname(path));
  }

  async #save(keys: Keys): Promise<void> {
    await this.#remember(keys);
    const text = JSON.stringify(keys);
    await using replaced = existsSync(this.#path) ? await open(this.#path, 'r+') : undefined;
    await writeFileAtomic(this.#path, keys.unlockKey === '' ? text : encryptText(keys.unlockKey, text, 'keyring'));
    this.#keys = keys;
    // Overwrite the replaced key file with zeros. Otherwise its keys would stay in the disk's free blocks, and could decrypt deleted Raft
    // log segments there.
    const { size = 0, nlink } = (await replaced?.stat()) ?? {};
    if (nlink !== 0) return;
    await replaced?.write(Buffer.alloc(size));
    await replaced?.sync();
  }

  async #remember({ unlockKey, earlierUnlockKeys }: Keys): Promise<void> {
    const text = [unlockKey, ...earlierUnlockKeys].join('\n');
    const path = this.#inMemory.unlockKeys;
    await (text === '' ? rm(path, { force: true }) : writeFileAtomic(path, text));
  }

  #lost(problem: string): LockedError {
    return new LockedError(
      `${this.#path} ${problem}; put it back and restart the agent, or run \`tsctl cluster leave --force\` and rejoin or restore a snapshot`,
    );
  }
}

function encryptText(key: string, text: string, context: string): string {
  return JSON.stringify({ encrypted: new Cipher(key).encrypt(Buffer.from(text), context).toString('base64') });
}

/** Returns the ciphertext in a file's text, or undefined if the file is not encrypted. */
function messageOf(text: string): Buffer | undefined {
  const { data } = z.object({ encrypted: z.string() }).safeParse(parseJson(text));
  return data && Buffer.from(data.encrypted, 'base64');
}

function parseJson(text: Buffer | string = ''): unknown {
  try {
    return JSON.parse(text.toString());
  } catch {
    return undefined;
  }
}
