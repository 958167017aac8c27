/** Stand-ins for the official images that the examples name. They are made of Debian's packages, so no test contacts Docker Hub. */
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import assert from 'node:assert/strict';
import { run } from '../../deploy/lab/run.ts';
import { stacksDirectory } from '../../deploy/location.ts';
import { registry } from '../e2e/reboots/external-services.ts';
import type { SystemdHosts } from '../e2e/systemd-hosts.ts';

export interface StandIn {
  /** The name on Docker Hub, with its tag. */
  readonly name: string;
  readonly packages: readonly string[];
  /** A directory in `images`, which is copied over the packages. */
  readonly files?: string;
  /** The `config` object of the OCI image configuration. */
  readonly config: Readonly<Record<string, unknown>>;
}

interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}

/** Every stand-in has this file, which tells the images behind one tag apart. */
export const releaseFile = '/release';
export const systemPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const mediaTypePrefix = 'application/vnd.oci.image';
const buildTimeoutMs = 900_000;

/**
 * The base image of the Dockerfile in an example, or in another directory. It already has the packages that the Dockerfile installs,
 * because the hosts reach no mirror.
 */
export function baseImageOf(example: string): StandIn {
  const dockerfile = readFileSync(resolve(stacksDirectory, example, 'Dockerfile'), 'utf8');
  const [, name, packages] = /^FROM (\S+)\n.* --no-install-recommends ([^\\]+) \\/.exec(dockerfile) ?? [];
  assert.ok(name !== undefined && packages !== undefined, `cannot find the packages in the Dockerfile of ${example}`);
  return { name, packages: packages.split(' '), config: { Cmd: ['bash'] } };
}

/** Returns the paths of the layers with Debian and with the packages. Only the first call on a machine builds them. */
export async function buildLayers({ packages }: StandIn): Promise<string[]> {
  const build = async (args: readonly string[]): Promise<string> =>
    (await run(join(import.meta.dirname, 'debian-layer'), args, { timeoutMs: buildTimeoutMs })).trim();
  return [await build([]), await build(packages.toSorted())];
}

/** Points the image's tag in the hosts' registry to this release. Layers are not compressed, which saves most of the CPU time. */
export async function publish(hosts: SystemdHosts, image: StandIn, release: string): Promise<void> {
  await hosts.client(await pushCommand(mkdtempSync(join(hosts.home, 'image-')), image, release, registry));
}

/** Writes the image to the directory `layout`, and returns the command that pushes it to the registry at `address`. */
export async function pushCommand(layout: string, image: StandIn, release: string, address: string): Promise<string> {
  mkdirSync(join(layout, 'blobs/sha256'), { recursive: true });
  const files = [...(await buildLayers(image)), await packFiles(layout, image, release)];
  const layers = await Promise.all(files.map((file) => addLayer(layout, file)));
  const config = addJson(layout, 'config', {
    architecture: process.arch === 'arm64' ? 'arm64' : 'amd64',
    os: 'linux',
    config: { Env: [`PATH=${systemPath}`], ...image.config },
    rootfs: { type: 'layers', diff_ids: layers.map(({ digest }) => digest) },
  });
  const manifest = addJson(layout, 'manifest', { schemaVersion: 2, config, layers });
  writeFileSync(join(layout, 'index.json'), JSON.stringify({ schemaVersion: 2, manifests: [manifest] }));
  writeFileSync(join(layout, 'oci-layout'), JSON.stringify({ imageLayoutVersion: '1.0.0' }));
  return `skopeo --insecure-policy copy --quiet --retry-times 5 --dest-tls-verify=false --preserve-digests \
    oci:${layout} docker://${address}/library/${image.name}`;
}

async function packFiles(layout: string, { files }: StandIn, release: string): Promise<string> {
  const archive = join(layout, 'files.tar');
  writeFileSync(join(layout, releaseFile), `${release}\n`);
  const overlay = files === undefined ? [] : ['-C', join(import.meta.dirname, 'images', files), '.'];
  const modes = ['--owner=0', '--group=0', '--mode=a+rX,go-w'];
  await run('tar', [...modes, '-cf', archive, '-C', layout, `.${releaseFile}`, ...overlay]);
  return archive;
}

async function addLayer(layout: string, file: string): Promise<Descriptor> {
  const [hash = ''] = (await run('openssl', ['sha256', '-r', file])).split(' ');
  symlinkSync(file, join(layout, 'blobs/sha256', hash));
  return { mediaType: `${mediaTypePrefix}.layer.v1.tar`, digest: `sha256:${hash}`, size: statSync(file).size };
}

function addJson(layout: string, kind: 'config' | 'manifest', value: object): Descriptor {
  const text = JSON.stringify(value);
  const hash = createHash('sha256').update(text).digest('hex');
  writeFileSync(join(layout, 'blobs/sha256', hash), text);
  return { mediaType: `${mediaTypePrefix}.${kind}.v1+json`, digest: `sha256:${hash}`, size: Buffer.byteLength(text) };
}
