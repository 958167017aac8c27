/** The rules by which a stack's stored variables change. */
import type { DeployedEnvFile } from '../../gen/tallship/v1/DeployedEnvFile.ts';
import type { DeployInputs } from '../../gen/tallship/v1/DeployInputs.ts';
import type { Stack } from '../../gen/tallship/v1/Stack.ts';
import type { StoredEnvFile } from '../../gen/tallship/v1/StoredEnvFile.ts';

type Values = Readonly<Record<string, string>>;

export type StoredVariables = Pick<Stack, 'variables' | 'envFiles' | 'lockedVariables'>;

export const noInputs: DeployInputs = {
  variables: {},
  envFiles: [],
  blanks: [],
  fromFiles: [],
  serviceFiles: [],
  environment: [],
};

export function valueIn(values: Values | undefined, name: string): string | undefined {
  return values !== undefined && Object.hasOwn(values, name) ? values[name] : undefined;
}

export function variablesOfFile({ envFiles }: StoredVariables, path: string): Values | undefined {
  return envFiles.find((file) => file.path === path)?.variables;
}

/** The paths of the stored env files that have a variable. */
export function filesWith({ envFiles }: StoredVariables, name: string): string[] {
  return envFiles.filter(({ variables }) => Object.hasOwn(variables, name)).map(({ path }) => path);
}

export function isStored(stored: StoredVariables, name: string): boolean {
  return Object.hasOwn(stored.variables, name) || filesWith(stored, name).length > 0;
}

/**
 * Sets variables of the whole stack. The stored env files follow only if all of them had the stack's value, because a name with several
 * values may be a different password in each file.
 */
export function withVariables(stored: StoredVariables, set: Values): StoredVariables {
  const shared = Object.entries(set).filter(([name]) =>
    stored.envFiles.every(({ variables }) =>
      [undefined, valueIn(stored.variables, name)].includes(valueIn(variables, name)),
    ),
  );
  const envFiles = stored.envFiles.map(({ path, variables }) => ({
    path,
    variables: { ...variables, ...Object.fromEntries(shared.filter(([name]) => Object.hasOwn(variables, name))) },
  }));
  return { ...stored, variables: { ...stored.variables, ...set }, envFiles };
}

/** Replaces the variables of one env file. A file without variables is removed. */
export function withEnvFile(stored: StoredVariables, file: StoredEnvFile): StoredVariables {
  const envFiles = [...stored.envFiles.filter(({ path }) => path !== file.path), file]
    .filter(({ variables }) => Object.keys(variables).length > 0)
    .toSorted((a, b) => (a.path < b.path ? -1 : 1));
  return { ...stored, envFiles };
}

/** Puts `upper` on top of `lower`. Where both have a variable in the same place, the value of `upper` wins. */
export function overlaid(lower: StoredVariables, upper: StoredVariables): StoredVariables {
  return upper.envFiles.reduce(
    (result, { path, variables }) =>
      withEnvFile(result, { path, variables: { ...variablesOfFile(result, path), ...variables } }),
    withVariables(lower, upper.variables),
  );
}

/**
 * Puts a preview's variables on top of the original's. A variable of the whole preview also replaces the value in each of the original's env
 * files, so that the preview does not run with a production key that the user has overridden. A variable that the preview stores for an env
 * file is exempt, because the same name may be a different password in another file.
 */
export function overlaidByPreview(original: StoredVariables, preview: StoredVariables): StoredVariables {
  const general = Object.entries(preview.variables).filter(([name]) => filesWith(preview, name).length === 0);
  const envFiles = original.envFiles.map(({ path, variables }) => ({
    path,
    variables: { ...variables, ...Object.fromEntries(general.filter(([name]) => Object.hasOwn(variables, name))) },
  }));
  return overlaid({ ...original, envFiles }, preview);
}

/**
 * Merges the env files of a deploy that left some services out into those of earlier deploys. A file without variables is not added,
 * because a service that was left out may still have variables from it.
 */
export function mergeDeployedFiles(
  before: readonly DeployedEnvFile[],
  added: readonly DeployedEnvFile[],
): DeployedEnvFile[] {
  const files = [...before, ...added.filter(({ names }) => names.length > 0)];
  return [...Map.groupBy(files, ({ path }) => path)].map(([path, all]) => ({
    path,
    names: [...new Set(all.flatMap(({ names }) => names))],
  }));
}
