import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { digestOf } from '../../host/index.ts';
import { hexOf } from '../digest.ts';
import type { TarEntry } from '../tar/entry.ts';
import { archiveEnd, entryHeader, makeEntry, padding } from '../tar/writer.ts';
import type { ContainerDefaults } from '../types.ts';

/** Images for tests, made byte by byte, so that they can also be wrong in any way. */

export interface TestFile extends Partial<Omit<TarEntry, 'size'>> {
  readonly path: string;
  readonly content?: string | Buffer;
}

export function tarOf(files: readonly TestFile[]): Buffer {
  const parts = files.flatMap(({ content = '', ...fields }) => {
    const data = Buffer.from(content);
    const entry = makeEntry({ ...fields, size: data.length });
    return entry.type === 'file' ? [entryHeader(entry), data, padding(data.length)] : [entryHeader(entry)];
  });
  return Buffer.concat([...parts, archiveEnd()]);
}

export interface TestImage {
  readonly manifest: Buffer;
  readonly config: Buffer;
  /** All blobs by digest, the configuration too. */
  readonly blobs: Map<string, Buffer>;
}

export interface TestImageOptions {
  readonly config?: ContainerDefaults;
  readonly architecture?: string;
  readonly compress?: (layer: Buffer) => Buffer;
}

export function imageOf(layers: readonly Buffer[], options: TestImageOptions = {}): TestImage {
  const { compress = gzipSync, architecture = 'amd64' } = options;
  const config = Buffer.from(
    JSON.stringify({
      architecture,
      os: 'linux',
      created: '2026-01-02T03:04:05Z',
      config: options.config ?? {},
      rootfs: { type: 'layers', diff_ids: layers.map(digestOf) },
      history: layers.map((_, index) => ({ created: '2026-01-02T03:04:05Z', created_by: `step ${index}` })),
    }),
  );
  const archives = layers.map((layer) => compress(layer));
  const describe = (mediaType: string, data: Buffer): object => ({
    mediaType,
    digest: digestOf(data),
    size: data.length,
  });
  const manifest = Buffer.from(
    JSON.stringify({
      schemaVersion: 2,
      mediaType: 'application/vnd.oci.image.manifest.v1+json',
      config: describe('application/vnd.oci.image.config.v1+json', config),
      layers: archives.map((data) => describe('application/vnd.oci.image.layer.v1.tar+gzip', data)),
    }),
  );
  return { manifest, config, blobs: new Map([config, ...archives].map((data) => [digestOf(data), data])) };
}

/** A small system that really runs. */
export function busyboxLayer(): Buffer {
  const applets = [
    'sh',
    'ls',
    'cat',
    'echo',
    'id',
    'mkdir',
    'rm',
    'ln',
    'touch',
    'chmod',
    'sleep',
    'true',
    'false',
    'env',
    'pwd',
    'stat',
    'sed',
    'wc',
    'cp',
    'mv',
    'head',
    'grep',
    'find',
    'sort',
    'test',
    'chown',
    'printf',
    'tr',
    'date',
    'nslookup',
    'wget',
    'httpd',
  ];
  const directories = ['bin', 'etc', 'tmp', 'root', 'dev', 'proc', 'sys', 'var'];
  return tarOf([
    ...directories.map((path): TestFile => ({ path, type: 'directory', mode: path === 'tmp' ? 0o1777 : 0o755 })),
    { path: 'bin/busybox', mode: 0o755, content: readFileSync('/bin/busybox') },
    ...applets.map((name): TestFile => ({ path: `bin/${name}`, type: 'symlink', linkPath: 'busybox' })),
    { path: 'etc/passwd', content: 'root:x:0:0:root:/root:/bin/sh\nuser:x:1000:1000::/tmp:/bin/sh\n' },
    { path: 'etc/group', content: 'root:x:0:\nuser:x:1000:\nstaff:x:50:user\n' },
  ]);
}

/** Writes an OCI layout that skopeo reads as `oci:FOLDER:latest`. */
function writeLayout(directory: string, image: TestImage): void {
  mkdirSync(join(directory, 'blobs/sha256'), { recursive: true });
  for (const data of [image.manifest, ...image.blobs.values()]) {
    writeFileSync(join(directory, 'blobs/sha256', hexOf(digestOf(data))), data);
  }
  writeFileSync(join(directory, 'oci-layout'), '{"imageLayoutVersion":"1.0.0"}');
  const entry = {
    mediaType: 'application/vnd.oci.image.manifest.v1+json',
    digest: digestOf(image.manifest),
    size: image.manifest.length,
    annotations: { 'org.opencontainers.image.ref.name': 'latest' },
  };
  writeFileSync(join(directory, 'index.json'), JSON.stringify({ schemaVersion: 2, manifests: [entry] }));
}

export async function skopeo(...args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)('skopeo', ['--insecure-policy', ...args]);
  return stdout;
}

/** Puts an image on a plain HTTP registry by way of skopeo; `target` is `host/name:tag`. */
export async function publish(directory: string, image: TestImage, target: string): Promise<void> {
  const layout = join(directory, `layout-${hexOf(digestOf(image.manifest)).slice(0, 12)}`);
  writeLayout(layout, image);
  await skopeo('copy', '--dest-tls-verify=false', '--preserve-digests', `oci:${layout}:latest`, `docker://${target}`);
}
