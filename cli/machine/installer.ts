import { createHash } from 'node:crypto';
import { createReadStream, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { quoteForShell } from '../../proto/base/text/command-line.ts';
import {
  previousReleaseDirectory,
  releaseDirectory,
  type UnfinishedUpgrade,
} from '../../proto/model/cluster/upgrade-state.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import { missingNatsServer } from '../../proto/rpc/nats-server.ts';
import { writeHostTarball } from '../distribution/host-tarball.ts';
import { downloadNatsServer, mirrorVariable, natsInstallScript } from '../distribution/nats-server.ts';
import type { Architecture } from '../distribution/runtime.ts';
import { note, type Io } from '../base/io.ts';
import { architectureOf, digestFile, nodeIdOf, type Facts } from './checks/facts.ts';
import { natsServerNeed } from './checks/nats-server.ts';
import type { Report } from './fleet.ts';
import type { Host } from './host.ts';

/** The lock file that is held on a host while packages are installed there. */
export const machineLock = '/run/tallship-machine.lock';

/** A minimal installation of Rocky or Alma has no tar. */
const ensureTar = 'command -v tar >/dev/null || dnf -qy install tar </dev/null >&2';

export interface Archive {
  readonly path: string;
  readonly digest: string;
}

/** Installs Tallship on hosts, from a given tarball or from one that it builds once per architecture. */
export class Installer {
  readonly #io: Io;
  readonly #given: string | undefined;
  readonly #archives = new Map<Architecture, Promise<Archive>>();
  /** The archives of nats-server that hosts have yet to receive. */
  readonly #natsArchives = new Map<Host, Buffer>();
  #directory: string | undefined;

  constructor(io: Io, file: string | undefined) {
    this.#io = io;
    this.#given = file === undefined ? undefined : resolve(io.cwd, file);
    if (this.#given !== undefined && !statSync(this.#given, { throwIfNoEntry: false })?.isFile()) {
      throw new AppError('invalid', `--archive: ${file} is not a file`);
    }
  }

  archive(architecture: Architecture): Promise<Archive> {
    const archive = this.#archives.get(architecture) ?? this.#prepare(architecture);
    this.#archives.set(architecture, archive);
    return archive;
  }

  async isCurrent(facts: Facts): Promise<boolean> {
    return facts.archiveDigest === (await this.#archiveFor(facts)).digest && facts.agent !== undefined;
  }

  /**
   * Downloads nats-server for the hosts that cannot get it from a package, and changes no host. Workers get it too, so that they can be
   * promoted. A failure is only a warning, except for a host that is about to become a manager.
   */
  async fetchNatsServer(
    targets: readonly { readonly host: Host; readonly facts: Facts }[],
    { isManager = false }: { readonly isManager?: boolean } = {},
  ): Promise<void> {
    const needs = await Promise.all(targets.map(({ host }) => natsServerNeed(host)));
    const downloads = new Map<Architecture, Promise<Buffer>>();
    const refusals: string[] = [];
    for (const [at, { host, facts }] of targets.entries()) {
      const architecture = architectureOf(facts);
      if (needs[at] === undefined || architecture === undefined) continue;
      const download = downloads.get(architecture) ?? downloadNatsServer(architecture, this.#io);
      downloads.set(architecture, download);
      try {
        this.#natsArchives.set(host, await download);
      } catch (error) {
        this.#io.signal.throwIfAborted();
        const isFatal = isManager && needs[at] === 'missing' && nodeIdOf(facts) === undefined;
        const detail = `${toAppError(error).message}; to use another server, set ${mirrorVariable}`;
        note(this.#io, `${host.name}: ${isFatal ? 'error' : 'warning'}: ${detail}`);
        if (isFatal) refusals.push(missingNatsServer(host.name, architecture).message);
      }
    }
    if (refusals.length > 0) throw new AppError('failedPrecondition', refusals.join('\n'));
  }

  /** Installs what `fetchNatsServer` has downloaded for the host, if anything. */
  async supplyNatsServer(host: Host, report: Report): Promise<void> {
    const archive = this.#natsArchives.get(host);
    if (archive === undefined) return;
    report('installing nats-server');
    await host.run(`${ensureTar}\n${natsInstallScript}`, [archive]);
    this.#natsArchives.delete(host);
  }

  /** With `upgrade`, the host keeps its present release until the upgrade is finished. */
  async install(host: Host, facts: Facts, report: Report, upgrade?: UnfinishedUpgrade): Promise<void> {
    const { path, digest } = await this.#archiveFor(facts);
    async function* upload(): AsyncGenerator<Buffer> {
      const { size } = statSync(path);
      const stream = createReadStream(path);
      for await (const chunk of stream) {
        report(`uploading ${Math.min(3, Math.floor((4 * stream.bytesRead) / size)) * 25}%`);
        yield chunk as Buffer;
      }
      report('installing');
    }
    await this.supplyNatsServer(host, report);
    const keep = upgrade === undefined ? '' : `export TALLSHIP_UPGRADE=${upgrade}\n`;
    await host.run(keep + installScript(digest, this.#io.env[mirrorVariable]), upload());
  }

  [Symbol.dispose](): void {
    if (this.#directory !== undefined) rmSync(this.#directory, { recursive: true, force: true });
  }

  #archiveFor(facts: Facts): Promise<Archive> {
    const architecture = architectureOf(facts);
    if (architecture === undefined) throw new AppError('unsupported', `there is no package for ${facts.machine}`);
    return this.archive(architecture);
  }

  async #prepare(architecture: Architecture): Promise<Archive> {
    this.#directory ??= mkdtempSync(join(tmpdir(), 'tsctl-archive-'));
    const path = this.#given ?? join(this.#directory, `${architecture}.tar.gz`);
    if (this.#given === undefined) await writeHostTarball(architecture, path, this.#io.signal);
    const hash = createHash('sha256');
    for await (const chunk of createReadStream(path)) hash.update(chunk as Buffer);
    return { path, digest: hash.digest('hex') };
  }
}

/**
 * The script that installs the tarball from its standard input. Once the upload is complete, the installation survives a lost connection,
 * and a rerun waits for it. The script unpacks in /usr/lib, because temporary directories are often small or mounted noexec.
 */
export function installScript(digest: string, natsMirror?: string): string {
  // The host's installer downloads nats-server if it is still missing. Without a mirror here, the host's own applies.
  const setMirror = natsMirror ? `export ${mirrorVariable}=${quoteForShell(natsMirror)}\n` : '';
  return `${setMirror}umask 022
${ensureTar}
find /usr/lib -maxdepth 1 -name 'tallship.upload.*' -mtime +0 -exec rm -rf {} +
upload=$(mktemp -d /usr/lib/tallship.upload.XXXXXX)
trap 'rm -rf "$upload"' EXIT
trap '' HUP
tar --no-same-owner -xzf - -C "$upload"
${runInstaller('"$upload/tallship/install"', `echo ${digest} >${digestFile}`)}`;
}

/** The script that returns a host to its previous release. It survives a lost connection too. */
export const rollbackScript = `trap '' HUP
${runInstaller(
  `${previousReleaseDirectory}/install`,
  `sync -f ${releaseDirectory} && { [ ! -d ${previousReleaseDirectory} ] || mv -T ${previousReleaseDirectory} ${releaseDirectory}.old; rm -rf ${releaseDirectory}.old; }`,
)}`;

/** The script that runs a release's installer and then `onSuccess`, once no other installation runs on the host. */
function runInstaller(installer: string, onSuccess: string): string {
  return `log=/var/log/tallship-install.log
flock -o ${machineLock} bash -c 'bash "$0" </dev/null >"$1" 2>&1 && ${onSuccess}' ${installer} $log ||
  { echo "the installation failed; $log ends with:"; tail -n 20 $log; exit 1; } >&2`;
}
