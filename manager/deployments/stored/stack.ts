/** Creates, updates and removes a stack's `Stack` record. */
import type { DeployInputs } from '../../../proto/gen/tallship/v1/DeployInputs.ts';
import type { DesiredStack } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { EnvironmentSource } from '../../../proto/gen/tallship/v1/EnvironmentSource.ts';
import type { Stack } from '../../../proto/gen/tallship/v1/Stack.ts';
import { isEqual } from '../../../proto/model/index.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { mergeDeployedFiles, noInputs } from '../../../proto/model/stacks/stored-variables.ts';
import { clusterVersion, type Transaction } from '../../store/index.ts';

type Content = Pick<
  Stack,
  'variables' | 'envFiles' | 'lockedVariables' | 'externalVolumes' | 'unfinishedClones' | 'checkpoints' | 'oneOffRuns'
> & {
  readonly inputs?: Stack['inputs'] | undefined;
  readonly preview?: Stack['preview'] | undefined;
  readonly variablesExpireAtMs?: number | undefined;
};

const empty: Content = {
  variables: {},
  envFiles: [],
  lockedVariables: [],
  externalVolumes: [],
  unfinishedClones: [],
  checkpoints: [],
  oneOffRuns: [],
  inputs: undefined,
  preview: undefined,
  variablesExpireAtMs: undefined,
};

const previewVariablesTtlMs = 7 * 24 * 3600_000;

/** When the variables of a preview that does not exist are removed, unless a deploy creates it first. */
export function previewVariablesExpiry({ nowMs }: Transaction): number {
  return Math.ceil(nowMs + previewVariablesTtlMs);
}

/**
 * Creates or changes a stack's record, and removes it once it is empty. A change that ends a preview starts the expiry of its variables.
 * Does nothing in a cluster before format version 4.
 */
export function updateStack(tx: Transaction, id: string, change: (current: Content) => Partial<Content>): void {
  if (clusterVersion(tx.view) < 4) return;
  const stored = tx.get('STACK', id);
  const { variables, envFiles, lockedVariables, externalVolumes, unfinishedClones, checkpoints, inputs, preview } =
    stored ?? empty;
  const current = {
    variables,
    envFiles,
    lockedVariables,
    externalVolumes,
    unfinishedClones,
    checkpoints,
    oneOffRuns: stored?.oneOffRuns ?? [],
    inputs,
    preview,
    variablesExpireAtMs: stored?.variablesExpireAtMs,
  };
  const next = { ...current, ...change(current) };
  if (current.preview && !next.preview) next.variablesExpireAtMs = previewVariablesExpiry(tx);
  if (Object.keys(next.variables).length + next.envFiles.length === 0) next.variablesExpireAtMs = undefined;
  if (isEqual(next, current)) return;
  const { inputs: nextInputs, preview: nextPreview, variablesExpireAtMs, ...rest } = next;
  if (isEqual(next, empty)) tx.remove('STACK', id);
  else
    tx.put('STACK', {
      id,
      ...rest,
      ...(nextInputs && { inputs: nextInputs }),
      ...(nextPreview && { preview: nextPreview }),
      ...(variablesExpireAtMs !== undefined && { variablesExpireAtMs }),
    });
}

/**
 * Stores the variables and env files that a deploy read. If the deploy leaves some services as they are, its inputs are merged with those
 * of earlier deploys.
 */
export function recordInputs(tx: Transaction, stack: string, desired: DesiredStack): void {
  const { inputs, services, inactiveServices, prune } = desired;
  const isPartial = tx.view
    .lookup('SERVICE', 'stack', stack)
    .filter(({ spec, removing }) => !removing && !services.some(({ name }) => name === spec.name))
    .some(({ spec }) => !prune || inactiveServices.includes(spec.name));
  // A volume stays external until a deploy mounts it as the stack's own again.
  const own = services
    .flatMap(({ task }) => task.container.mounts)
    .flatMap(({ source, volumeLabels: labels }) => (stackOf({ labels }) === stack ? source : []));
  updateStack(tx, stack, ({ externalVolumes, lockedVariables, inputs: before = noInputs }) => ({
    // The variables now last as long as the stack does.
    variablesExpireAtMs: undefined,
    externalVolumes: externalVolumes.filter((name) => !own.includes(name)),
    inputs: inputs && {
      ...(isPartial ? mergedInputs(before, inputs) : inputs),
      // Keep a locked source, so that a deploy that writes the locked value as a literal does not free the next deploy to change it.
      environment: mergeSources(
        isPartial ? before.environment : withSourcesAmong(before.environment, lockedVariables),
        inputs.environment,
      ),
    },
  }));
}

/** Adds the inputs of a deploy that left some services out to those of earlier deploys. */
function mergedInputs(before: DeployInputs, inputs: DeployInputs): Omit<DeployInputs, 'environment'> {
  return {
    variables: { ...before.variables, ...inputs.variables },
    envFiles: [...new Set([...before.envFiles, ...inputs.envFiles])],
    fromFiles: [...new Set([...before.fromFiles, ...inputs.fromFiles])],
    serviceFiles: mergeDeployedFiles(before.serviceFiles, inputs.serviceFiles),
    blanks: before.blanks.filter((name) => !Object.hasOwn(inputs.variables, name)),
  };
}

function withSourcesAmong(sources: readonly EnvironmentSource[], names: readonly string[]): EnvironmentSource[] {
  return sources
    .map(({ name, variables }) => ({ name, variables: variables.filter((one) => names.includes(one)) }))
    .filter(({ variables }) => variables.length > 0);
}

function mergeSources(before: readonly EnvironmentSource[], added: readonly EnvironmentSource[]): EnvironmentSource[] {
  return [...Map.groupBy([...added, ...before], ({ name }) => name)].map(([name, all]) => ({
    name,
    variables: [...new Set(all.flatMap(({ variables }) => variables))],
  }));
}
