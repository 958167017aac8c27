import type { ContainerSpec, ContainerSpecInput } from '../../gen/tallship/v1/ContainerSpec.ts';
import type { DataSpec } from '../../gen/tallship/v1/DataSpec.ts';

/** Secrets in environment variables. A spec holds the placeholder `secret://NAME`, and only a starting process gets the value. */

export const placeholderPrefix = 'secret://';

/** Matches a secret placeholder. The lookbehind excludes other schemes, such as `k8s-secret://`. */
const placeholder = /(?<![a-zA-Z\d+.-])secret:\/\/[\w.-]+/g;
/** A placeholder, the start of a URL, or a character that ends a URL in a list, a command line or JSON. */
const token = new RegExp(String.raw`(${placeholder.source})|(://)|[\s"';<>]`, 'g');
/** The longest `NAME=value` entry with which Linux starts a process: MAX_ARG_STRLEN, less the terminating NUL. */
const variableBytesMax = 128 * 1024 - 1;

export function placeholdersIn(text: string): string[] {
  return text.match(placeholder) ?? [];
}

export function isPlaceholder(text: string): boolean {
  return placeholdersIn(text)[0] === text;
}

/** The `NAME=value` entries of a container and of its hooks. */
export function environmentsOf({ env, preStart, postStart, preStop }: ContainerSpecInput): string[] {
  return [env, ...[preStart, postStart, preStop].flatMap((hooks) => hooks?.map((hook) => hook.env))].flatMap(
    (entries) => entries ?? [],
  );
}

/**
 * Replaces the placeholders that `secrets` has content for in a `NAME=value` entry, in one pass, so that a value is never expanded again.
 * A value loses its trailing newlines, as in a shell's `$(cat FILE)`, and is percent-encoded inside a URL.
 */
export function withSecretValues(entry: string, secrets: ReadonlyMap<string, Uint8Array>): string {
  const start = entry.indexOf('=') + 1;
  let isInUrl = false;
  const expanded = entry.slice(start).replace(token, (text: string, name?: string, scheme?: string) => {
    if (name === undefined) isInUrl = scheme !== undefined;
    const content = secrets.get(text);
    if (content === undefined) return text;
    const value = new TextDecoder('utf-8', { ignoreBOM: true }).decode(content).replace(/(?<![\r\n])[\r\n]+$/, '');
    return isInUrl ? percentEncoded(value) : value;
  });
  return entry.slice(0, start) + expanded;
}

/** Percent-encodes everything except the unreserved characters of RFC 3986, which are safe in every part of a URL. */
export function percentEncoded(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`);
}

/** Why a process could not get the container's variables. The messages never quote a value. */
export function problemsOfSecretVariables(
  container: ContainerSpec,
  secretOf: (source: string) => DataSpec | undefined,
): string[] {
  const used = container.secrets.flatMap(({ source, target, inEnv }) => {
    const spec = inEnv ? secretOf(source) : undefined;
    return spec === undefined ? [] : { target, ...spec };
  });
  if (used.length === 0) return [];
  const contents = new Map(used.map(({ target, data }) => [target, data]));
  return [
    ...used.flatMap(({ name, data, templateDriver }) => {
      if (templateDriver === '' && isText(data)) return [];
      const reason = templateDriver === '' ? 'contains a NUL byte or is not UTF-8 text' : 'is a template';
      return `secret ${name} ${reason}, so it cannot be in an environment variable; mount it as a file`;
    }),
    ...environmentsOf(container)
      .filter((entry) => new TextEncoder().encode(withSecretValues(entry, contents)).length > variableBytesMax)
      .map(
        (entry) => `variable ${entry.split('=', 1)[0]} exceeds Linux's limit of 128 KiB; mount its secret as a file`,
      ),
  ];
}

function isText(data: Uint8Array): boolean {
  try {
    return !new TextDecoder('utf-8', { fatal: true }).decode(data).includes('\0');
  } catch {
    return false;
  }
}
