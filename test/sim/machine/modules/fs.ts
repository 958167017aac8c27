import type { Inode } from '../disk.ts';
import { requireProcess } from '../process.ts';
import * as promises from './fs-promises.ts';

/** What the production code uses of `node:fs`, on the disk of the machine that it runs on. A file is its own descriptor. */

export function openSync(path: string): Inode {
  const inode = requireProcess().machine.disk.find(path);
  if (inode === undefined) throw Object.assign(new Error(`ENOENT: ${path}`), { code: 'ENOENT' });
  return inode;
}

export function readSync(file: Inode, buffer: Buffer, offset: number, length: number, position: number): number {
  return file.live.copy(buffer, offset, position, position + length);
}

/** Half of the time the disk takes nothing, so that the way of the others is tried as well. A disk that hangs blocks the process. */
export function writevSync(file: promises.SimFileHandle, buffers: readonly Uint8Array[], position: number): number {
  const process = requireProcess();
  const { disk, world } = process.machine;
  if (disk.hangMs > 0) process.pausedUntilMs = Math.max(process.pausedUntilMs, disk.hangsUntilMs);
  if (disk.hangMs > 0 || disk.isReadOnly) return 0;
  return world.chance(0.5) ? file.writeSync(Buffer.concat(buffers), position) : 0;
}

export function closeSync(): void {
  // Nothing was opened.
}

type Done = (error: unknown, result?: unknown) => void;

function settle(operation: Promise<unknown>, done: Done): void {
  operation.then((result) => done(null, result), done);
}

export function close(file: Inode | promises.SimFileHandle, done: Done = ignore): void {
  if (file instanceof promises.SimFileHandle) settle(file.close(), done);
  else done(null);
}

export function open(path: string, flags: string, done: Done): void {
  settle(promises.open(path, flags), done);
}

export function fsync(file: promises.SimFileHandle, done: Done): void {
  settle(file.sync(), done);
}

export function readFile(path: string, encoding: BufferEncoding, done: Done): void {
  settle(promises.readFile(path, encoding), done);
}

export function writeFile(
  path: string,
  data: string | Uint8Array,
  options: { flush?: boolean; flag?: string },
  done: Done,
): void {
  if (options.flag?.startsWith('w') === false) throw new Error(`simulated files lack the flag ${options.flag}`);
  settle(promises.writeFile(path, data, options), done);
}

export { constants } from 'node:fs';

export function writeSync(): never {
  throw new Error('simulated files have no numeric descriptors');
}

export function existsSync(path: string): boolean {
  return requireProcess().machine.disk.numberOf(path) !== undefined;
}

export function lstatSync(path: string): { ino: number } | undefined {
  const ino = requireProcess().machine.disk.numberOf(path);
  return ino === undefined ? undefined : { ino };
}

export function readFileSync(path: string): string {
  if (path === '/proc/uptime') return (requireProcess().machine.uptimeMs / 1000).toFixed(2);
  return openSync(path).live.toString();
}

export function mkdirSync(path: string): void {
  requireProcess().machine.disk.directories.add(path);
}

export function writeFileSync(path: string, text: string): void {
  const process = requireProcess();
  if (process.mayAct()) process.machine.disk.put(path, text);
}

export function renameSync(from: string, to: string): void {
  const process = requireProcess();
  if (process.mayAct(`write ${to}`)) process.machine.disk.rename(from, to);
}

export function rmSync(path: string): void {
  const process = requireProcess();
  if (process.mayAct(`delete ${path}`)) process.machine.disk.remove(path);
}

/** Simulated containers bind only directories, so there is no file to watch for writes. */
export function statSync(): { isFile: () => false; uid: number; gid: number; mode: number; mtime: Date } {
  return { isFile: () => false, uid: 0, gid: 0, mode: 0o755, mtime: new Date(0) };
}

function changeMountPoint(path: string): never {
  throw new Error(`cannot restore into the mount point ${path} in the simulation`);
}

/** The simulated disk has no owners or modes. */
function ignore(): void {}

export { ignore as chmodSync, ignore as chownSync, changeMountPoint as rmdirSync };

export function watch(path: string): never {
  throw new Error(`cannot watch ${path} in the simulation`);
}
