import type { StackVariables } from '../../../proto/gen/tallship/v1/StackVariables.ts';
import type { UpdateStackVariablesRequest } from '../../../proto/gen/tallship/v1/UpdateStackVariablesRequest.ts';
import type { Secret } from '../../../proto/model/index.ts';
import { isVariableName, placeholderOf } from '../../../proto/model/stacks/stack-variables.ts';
import { withoutRegistryAuth } from '../../../proto/model/stacks/stack.ts';
import {
  isStored,
  valueIn,
  variablesOfFile,
  withEnvFile,
  withVariables,
  type StoredVariables,
} from '../../../proto/model/stacks/stored-variables.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { digestOf } from '../../../proto/rpc/objects/data-digest.ts';
import { previewVariablesExpiry, updateStack } from '../../deployments/index.ts';
import { clusterVersion, type Transaction, type View } from '../../store/index.ts';
import { refuse } from '../objects/object-change.ts';

type Variables = Readonly<Record<string, string>>;

/** The size limit for all variables of one stack together. Each change rewrites all of them in the Raft log. */
const bytesMax = 512 * 1024;
const envFilesMax = 100;

/**
 * Matches a count, port, size, duration or boolean. Such values are not redacted, because specs hold them in other forms and a placeholder
 * would be invalid there.
 */
const setting = /^(\d{1,5}(\.\d{1,3})?([kmgt]i?)?b?|(\d{1,4}(h|m|s|ms))+|true|false)$/i;

/** The length from which a secret is not expected to occur in a spec by coincidence. */
const distinctiveLengthMin = 20;

export function stackVariables(view: View, stack: string): StackVariables {
  const { variables = {}, envFiles = [], lockedVariables = [], inputs } = { ...view.get('STACK', stack) };
  return { variables, envFiles, lockedVariables, ...(inputs && { inputs }), isRedacted: false, secretDigests: {} };
}

/**
 * A stack's variables as a read-only credential sees them. The result is enough to plan a deploy. Values that the deployed specs and
 * configs do not already reveal are replaced with placeholders.
 */
export function redactedVariables(view: View, stack: string): StackVariables {
  const { variables, envFiles, lockedVariables, inputs } = stackVariables(view, stack);
  const readable = JSON.stringify([
    view.lookup('SERVICE', 'stack', stack).map(({ spec }) => withoutRegistryAuth(spec)),
    view.lookup('NETWORK', 'stack', stack).map(({ spec }) => spec),
    view.lookup('CONFIG', 'stack', stack).map(({ spec }) => Buffer.from(spec.data).toString()),
  ]);
  const secrets = view.lookup('SECRET', 'stack', stack);
  const contents = secrets.map(({ spec }) => Buffer.from(spec.data).toString().trim());
  const environment = new Set(view.lookup('SERVICE', 'stack', stack).flatMap(({ spec }) => spec.task.container.env));
  const isInEnvironment = (name: string, value: string): boolean =>
    (inputs?.environment ?? [])
      .filter((one) => one.variables.includes(name))
      .some(({ name: key }) =>
        environment.values().some((entry) => entry.startsWith(`${key}=`) && entry.includes(value, key.length + 1)),
      );
  const isShown = (name: string, value: string): boolean => {
    if (environment.has(`${name}=${value}`)) return true;
    const deployed = inputs?.variables[name] ?? '';
    if (value === '') return true;
    if (value === deployed && isInEnvironment(name, value)) return true;
    const escaped = JSON.stringify(value).slice(1, -1);
    const isInSpecs = value === deployed && readable.includes(escaped);
    // The specs may contain a secret such as `postgres` by coincidence, and showing the value would then reveal that it is the secret.
    if (contents.some((text) => text === value || hasPassword(text, value)))
      return isInSpecs && (value.length >= distinctiveLengthMin || hasPassword(readable, escaped));
    if (isInSpecs) return true;
    return setting.test(value) && setting.test(deployed);
  };
  const redact = (all: Variables): Variables =>
    Object.fromEntries(
      Object.entries(all).map(([name, value]) => [name, isShown(name, value) ? value : placeholderOf(name)]),
    );
  // The next deploy takes a value from the last deploy only if none is stored.
  const hidden = [...envFiles.map((file) => file.variables), { ...inputs?.variables, ...variables }]
    .flatMap((all) => Object.entries(all))
    .filter(([name, value]) => !isShown(name, value));
  const substituted = hidden.filter(([name, value]) => valueIn(inputs?.variables, name) === value);
  const secretDigests = Object.fromEntries(
    secrets.flatMap((secret) => {
      const digest = /-([0-9a-f]{10})t?$/.exec(secret.rotation?.name ?? secret.spec.name)?.[1];
      if (digest === undefined) return [];
      const whole = hidden.filter(([, value]) => Buffer.from(value).equals(secret.spec.data));
      const keys = whole.length > 0 ? whole.map(([name]) => placeholderOf(name)) : maskedDigestOf(secret, substituted);
      return keys.map((key) => [key, digest]);
    }),
  );
  const files = envFiles.map(({ path, variables: own }) => ({ path, variables: redact(own) }));
  const redactedInputs = inputs && { inputs: { ...inputs, variables: redact(inputs.variables) } };
  return {
    variables: redact(variables),
    envFiles: files,
    lockedVariables,
    ...redactedInputs,
    isRedacted: true,
    secretDigests,
  };
}

/** Whether a text has the value as the whole password of a URL, or of a setting such as `--password=VALUE`. */
function hasPassword(text: string, value: string): boolean {
  const literal = literalOf(value);
  const inUrl = `://[^\\s:/@"]*:${literal}@`;
  const inSetting = `(password|PASSWORD|Password)='?${literal}($|[\\s"'&;\\\\])`;
  return text.includes(value) && new RegExp(`${inUrl}|${inSetting}`).test(text);
}

function literalOf(text: string): string {
  return text.replaceAll(/\W/g, '\\$&');
}

/** The digest that a client computes for a secret if it has placeholders for these variables. Empty if the secret contains none of them. */
function maskedDigestOf(secret: Secret, variables: readonly (readonly [string, string])[]): string[] {
  const text = Buffer.from(secret.spec.data).toString();
  const names = new Map(variables.filter(([, value]) => text.includes(value)).map(([name, value]) => [value, name]));
  if (names.size === 0) return [];
  const longestFirst = [...names.keys()].toSorted((a, b) => b.length - a.length);
  const pattern = new RegExp(longestFirst.map(literalOf).join('|'), 'g');
  const masked = text.replaceAll(pattern, (value) => placeholderOf(names.get(value) ?? ''));
  return [digestOf(Buffer.from(masked), 'secret')];
}

/** Sets, unsets and locks a stack's variables. Idempotent. Error messages never quote a value. */
export function updateVariables(tx: Transaction, request: UpdateStackVariablesRequest): void {
  const { stack, set, unset, envFile, imported, lock, unlock, isPreview = false } = request;
  const version = clusterVersion(tx.view);
  if (version < 4)
    throw new AppError('unsupported', "the managers are too old to store a stack's variables; upgrade all of them");
  if (version < 5 && (envFile !== undefined || imported !== undefined || lock.length > 0))
    throw new AppError('unsupported', 'the managers are too old to store env files and locks; upgrade all of them');
  const isName = (text: string): boolean => text !== '' && !/\p{Cc}/u.test(text);
  refuse([
    ...(isName(stack) ? [] : ['variables need a stack name without control characters']),
    ...([envFile, imported?.path].every((path) => path === undefined || isName(path))
      ? []
      : ['an env file needs a path without control characters']),
    ...[...Object.entries(set), ...Object.entries(imported?.variables ?? {})].flatMap(([name, value]) => {
      if (!isVariableName(name)) return "a variable's name must consist of letters, digits, _, . and -";
      return value.includes('\0') ? `the value of ${name} contains a NUL byte` : [];
    }),
  ]);
  updateStack(tx, stack, (current) => {
    const next = changedValues(current, request);
    const { variables, envFiles } = next;
    const unknown = lock.find((name) => !isStored(next, name));
    if (unknown !== undefined) throw new AppError('notFound', `stack ${stack} has no variable ${unknown}`);
    // An imported value is stored for the stack and for its file, but counts once.
    const entries = envFiles
      .flatMap((file) => [[file.path, ''] as const, ...Object.entries(file.variables)])
      .filter(([name, value]) => valueIn(variables, name) !== value);
    if (Buffer.byteLength([...Object.entries(variables), ...entries].flat().join('')) > bytesMax)
      throw new AppError('invalid', `the variables of stack ${stack} would exceed ${bytesMax / 1024} KiB`);
    if (envFiles.length > envFilesMax)
      throw new AppError('invalid', `stack ${stack} would have variables for more than ${envFilesMax} env files`);
    const lockedVariables = [...new Set([...current.lockedVariables, ...lock])].filter(
      (name) => isStored(next, name) && !unlock.includes(name),
    );
    // Forget that the last deploy read a variable that is unset for its file, so that a checkout without the file may drop the variable.
    const inputs = current.inputs && {
      ...current.inputs,
      serviceFiles: current.inputs.serviceFiles.map(({ path, names }) => ({
        path,
        names: names.filter((name) => path !== envFile || !unset.includes(name)),
      })),
    };
    const changed = { variables, envFiles, lockedVariables, inputs };
    if (Object.keys(set).length === 0 && imported === undefined) return changed;
    // Never let variables expire that were stored without the name of a preview, because an ordinary stack may need them.
    const isNew = tx.view.get('STACK', stack) === undefined && tx.view.lookup('SERVICE', 'stack', stack).length === 0;
    const expires = isPreview && (isNew || current.variablesExpireAtMs !== undefined);
    return { ...changed, variablesExpireAtMs: expires ? previewVariablesExpiry(tx) : undefined };
  });
}

function changedValues(
  current: StoredVariables,
  { set, unset, envFile, imported }: UpdateStackVariablesRequest,
): StoredVariables {
  const kept = (all: Variables): Variables =>
    Object.fromEntries(Object.entries(all).filter(([name]) => !unset.includes(name)));
  if (envFile !== undefined)
    return withEnvFile(current, { path: envFile, variables: kept({ ...variablesOfFile(current, envFile), ...set }) });
  const next = imported
    ? withEnvFile({ ...current, variables: { ...current.variables, ...set } }, imported)
    : withVariables(current, set);
  return next.envFiles.reduce(
    (result, { path, variables }) => withEnvFile(result, { path, variables: kept(variables) }),
    {
      ...next,
      variables: kept(next.variables),
    },
  );
}
