import * as z from 'zod';
import { AppError } from '../../proto/rpc/error.ts';
import { digestPattern } from './digest.ts';
import type { ImageConfig, Platform } from './types.ts';

/**
 * The fields that the store reads from OCI and Docker schema 2 manifests and configs. Unknown fields survive, because the
 * original bytes are stored and pushed.
 */
const digest = z.string().regex(digestPattern);

const descriptor = z.object({
  mediaType: z.string().default(''),
  digest,
  size: z.int().nonnegative(),
});

const platform = z.object({
  os: z.string(),
  architecture: z.string(),
  variant: z.string().optional(),
});

/** Far above any real image; keeps a hostile manifest from starting millions of downloads. */
const layersMax = 500;

const manifestSchema = z.object({
  schemaVersion: z.literal(2),
  mediaType: z.string().optional(),
  config: descriptor,
  layers: z.array(descriptor).max(layersMax),
});

const indexSchema = z.object({
  schemaVersion: z.literal(2),
  mediaType: z.string().optional(),
  manifests: z.array(
    descriptor.extend({ platform: platform.optional(), annotations: z.record(z.string(), z.string()).optional() }),
  ),
});

const strings = z.array(z.string());
const names = z.record(z.string(), z.unknown());

/** Only fields that Tallship uses are validated. */
const configSchema = z.looseObject({
  architecture: z.string().default(''),
  os: z.string().default('linux'),
  rootfs: z.object({ type: z.literal('layers'), diff_ids: z.array(digest).max(layersMax) }),
  history: z.array(z.looseObject({ empty_layer: z.boolean().optional() })).nullish(),
  config: z
    .looseObject({
      User: z.string().nullish(),
      Env: strings.nullish(),
      Entrypoint: strings.nullish(),
      Cmd: strings.nullish(),
      WorkingDir: z.string().nullish(),
      StopSignal: z.string().nullish(),
      Labels: z.record(z.string(), z.string()).nullish(),
      Volumes: names.nullish(),
      ExposedPorts: names.nullish(),
      OnBuild: strings.nullish(),
      Shell: strings.nullish(),
    })
    .nullish(),
});

export type Descriptor = z.infer<typeof descriptor>;
export type Manifest = z.infer<typeof manifestSchema>;
export type Index = z.infer<typeof indexSchema>;

function parse<T>(schema: z.ZodType<T>, body: Buffer, what: string): T {
  let value: unknown;
  try {
    value = JSON.parse(body.toString('utf8'));
  } catch (error) {
    throw new AppError('invalid', `${what} is not valid JSON`, error);
  }
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  throw new AppError('invalid', `${what} is damaged: ${issue?.path.join('.')}: ${issue?.message}`, result.error);
}

/** `what` describes the manifest in errors, e.g. `the manifest of web:1`. */
export function parseManifest(body: Buffer, what: string): Manifest | Index {
  const value = parse(
    z.looseObject({ manifests: z.unknown().optional(), schemaVersion: z.unknown().optional() }),
    body,
    what,
  );
  if (value.schemaVersion === 1) {
    throw new AppError(
      'unsupported',
      `${what} uses the unsupported schema 1: push the image again with a current tool`,
    );
  }
  return value.manifests === undefined ? parse(manifestSchema, body, what) : parse(indexSchema, body, what);
}

export function parseConfig(body: Buffer, what: string): ImageConfig {
  const config = parse(configSchema, body, what);
  // Docker writes null for absent values.
  const clean = (value: object): object =>
    Object.fromEntries(Object.entries(value).filter(([, entry]) => entry !== null));
  return { ...clean(config), config: clean(config.config ?? {}) } as ImageConfig;
}

/** Formats a platform as for `--platform`. */
export function platformText({ os, architecture, variant }: Platform): string {
  return [os, architecture, variant].filter(Boolean).join('/');
}

const architectures: Readonly<Record<string, string>> = { x64: 'amd64', ia32: '386', arm64: 'arm64', arm: 'arm' };

export function hostPlatform(): Platform {
  return { os: 'linux', architecture: architectures[process.arch] ?? process.arch };
}

/** Default variants, as in containerd's platform normalization. */
const usualVariants: Readonly<Record<string, string>> = { arm64: 'v8', arm: 'v7' };

function variantOf(architecture: string, variant: string | undefined): string {
  return variant ?? usualVariants[architecture] ?? '';
}

/**
 * Chooses from an index: same system and architecture, then the variant asked for, then the newest variant that is not above it.
 * Undefined when none fits.
 */
export function choosePlatform(index: Index, wanted: Platform): Descriptor | undefined {
  const limit = variantOf(wanted.architecture, wanted.variant);
  const fitting = index.manifests.flatMap((entry) => {
    const own = entry.platform;
    if (own === undefined || own.os !== wanted.os || own.architecture !== wanted.architecture) return [];
    const variant = variantOf(own.architecture, own.variant);
    return variant <= limit ? [{ entry, variant }] : [];
  });
  const best = fitting.toSorted((left, right) =>
    left.variant < right.variant ? 1 : left.variant > right.variant ? -1 : 0,
  );
  if (best[0] !== undefined) return best[0].entry;
  // A single image without a platform matches any platform.
  const unnamed = index.manifests.filter((entry) => entry.platform === undefined);
  return unnamed.length === 1 && index.manifests.length === 1 ? unnamed[0] : undefined;
}
