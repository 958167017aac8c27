import { AppError } from '../../../proto/rpc/error.ts';
import { parsePlatform } from '../../build/index.ts';
import type { BuildRequest, StepSettings } from '../../build/types.ts';
import { defined } from '../defined.ts';

/** The options of BuildKit's Dockerfile frontend (moby/buildkit, frontend/dockerui/config.go). */
export type Attributes = Readonly<Record<string, string>>;

/** By which clients ask for a cache in the image itself. */
export const inlineCache = 'build-arg:BUILDKIT_INLINE_CACHE';

type SolveOptions = Omit<BuildRequest, 'context'>;

/** What a build is to be, besides where its files are. Throws `unsupported` for what this builder does not do. */
export function readAttributes(attributes: Attributes): SolveOptions {
  refuseUnsupported(attributes);
  const noCache = attributes['no-cache'];
  const network = attributes['force-network-mode'] ?? '';
  return defined({
    dockerfile: attributes['filename'] || undefined,
    buildArgs: withPrefix(attributes, 'build-arg:'),
    labels: withPrefix(attributes, 'label:'),
    target: attributes['target'] || undefined,
    // Without names all stages are meant.
    noCache: noCache === undefined || noCache === '' ? noCache === '' : noCache.split(','),
    pull: attributes['image-resolve-mode'] === 'pull',
    platform: platformOf(attributes['platform'] ?? ''),
    network: ['', 'sandbox'].includes(network) ? 'default' : network,
    stepSettings: contextOf(attributes),
    warnings: warningsOf(attributes),
  });
}

export function withPrefix(attributes: Attributes, prefix: string): Record<string, string> {
  const entries = Object.entries(attributes).filter(([name]) => name.startsWith(prefix));
  return Object.fromEntries(entries.map(([name, value]) => [name.slice(prefix.length), value]));
}

/** Options that would change the result if they were ignored. */
const unsupported: readonly (readonly [RegExp, string])[] = [
  [/^requestid$/, 'build checks and other frontend calls are not supported: remove --check or --call; got'],
  [/^build-arg:BUILDKIT_SYNTAX$/, 'custom frontend images are not supported: remove BUILDKIT_SYNTAX; got'],
  [/^attest:/, 'attestations are not supported: remove --attest, --sbom and --provenance; got'],
  [/^input-metadata:/, 'linked targets are not supported: build each target separately; got'],
];

function refuseUnsupported(attributes: Attributes): void {
  for (const [name, value] of Object.entries(attributes)) {
    const [, reason] = unsupported.find(([pattern]) => pattern.test(name)) ?? [];
    if (reason !== undefined) throw new AppError('unsupported', `${reason} ${value}`);
  }
  if (attributes['multi-platform'] === 'true')
    throw new AppError('unsupported', 'images are built for one platform at a time: remove "multi-platform"');
}

/** Caches only save work: a build goes on without those of others. */
function warningsOf(attributes: Attributes): string[] {
  const reads = ['cache-from', 'cache-imports'].some((name) => (attributes[name] ?? '') !== '');
  return [
    ...(reads ? ['--cache-from has no effect: only the local build cache is used'] : []),
    ...(isTrue(attributes[inlineCache]) ? ['inline cache is not supported: the build cache stays on this host'] : []),
  ];
}

/** As Go's `strconv.ParseBool` reads it. */
export function isTrue(text = 'false'): boolean {
  return ['1', 't', 'true'].includes(text.toLowerCase());
}

function platformOf(text: string): SolveOptions['platform'] {
  if (text === '') return undefined;
  if (text.includes(',')) {
    throw new AppError('unsupported', `images are built for one platform at a time: build each of ${text} separately`);
  }
  return parsePlatform(text);
}

function contextOf(attributes: Attributes): StepSettings {
  const [hosts = '', ulimits = ''] = [attributes['add-hosts'], attributes['ulimit']];
  return defined({
    extraHosts: hosts === '' ? undefined : hosts.split(',').map((line) => line.replace('=', ':')),
    shmSizeBytes: attributes['shm-size'] === undefined ? undefined : numberOf('shm-size', attributes['shm-size']),
    limits: ulimits === '' ? undefined : { ulimits: ulimits.split(',').map(ulimitOf) },
    cgroupParent: attributes['cgroup-parent'] || undefined,
    hostname: attributes['hostname'] || undefined,
  });
}

/** `nofile=1024:2048`; the second number is the first when absent. */
function ulimitOf(text: string): { name: string; soft: number; hard: number } {
  const [, name = '', soft = '', hard = soft] = /^(\w+)=(-?\d+)(?::(-?\d+))?$/.exec(text) ?? [];
  if (name === '') throw new AppError('invalid', `invalid ulimit argument: ${text}`);
  return { name, soft: Number(soft), hard: Number(hard) };
}

function numberOf(name: string, text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new AppError('invalid', `invalid ${name}: ${text}`);
  return Number(text);
}
