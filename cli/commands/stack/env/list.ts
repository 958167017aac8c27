import type { StackVariables } from '../../../../proto/gen/tallship/v1/StackVariables.ts';
import { filesWith, valueIn, variablesOfFile } from '../../../../proto/model/stacks/stored-variables.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import { note } from '../../../base/io.ts';
import type { Context } from '../../../context.ts';
import { printList, type ListFlags, type Listing } from '../../../output/list.ts';
import { fetchVariables, isSetting, targetOf, type EnvFlags } from './target.ts';

export type ShowFlags = EnvFlags & ListFlags & { readonly showValues?: boolean };

interface Row {
  readonly name: string;
  readonly value: string | undefined;
  readonly locked?: true;
  readonly envFiles?: readonly string[];
  /** The values of the env files that do not have the stack's value, by path. Only `--show-values` sets them. */
  readonly fileValues?: Readonly<Record<string, string>>;
}

/** A column is left out if no row has a value in it. The env files need `-o wide`, unless a file has a variable or a value of its own. */
function listingOf(rows: readonly Row[], { variables }: StackVariables): Listing<Row> {
  const optional: Listing<Row>['columns'] = [
    { title: 'LOCKED', value: ({ locked }) => (locked ? 'yes' : '') },
    {
      title: 'ENV FILES',
      ...(rows.every(({ name, fileValues }) => Object.hasOwn(variables, name) && !fileValues) && { wide: true }),
      value: ({ envFiles = [], fileValues }) => envFiles.map((path) => describeFile(path, fileValues)).join(', '),
    },
  ];
  return {
    id: ({ name }) => name,
    columns: [
      { title: 'NAME', value: ({ name }) => name },
      { title: 'VALUE', value: ({ value, fileValues }) => value ?? (fileValues ? '(per file)' : '(hidden)') },
      ...optional.filter((column) => rows.some((row) => column.value(row, true) !== '')),
    ],
  };
}

function describeFile(path: string, fileValues: Row['fileValues']): string {
  const value = valueIn(fileValues, path);
  return value === undefined ? path : `${path}=${value}`;
}

export async function listVariables(context: Context, { showValues = false, ...flags }: ShowFlags): Promise<void> {
  const { stack, envFile, command } = await targetOf(context, flags);
  const stored = await fetchVariables(context, stack, !showValues);
  if (showValues && stored.isRedacted)
    throw new AppError('forbidden', "permission denied: a read-only credential cannot read a stack's variables");
  const variables = envFile === undefined ? stored.variables : (variablesOfFile(stored, envFile) ?? {});
  const inFiles = envFile === undefined ? stored.envFiles.flatMap((file) => Object.keys(file.variables)) : [];
  const names = new Set([...Object.keys(variables), ...inFiles.filter((name) => !isSetting(name))]);
  const rows = [...names].toSorted().map((name): Row => {
    const envFiles = envFile === undefined ? filesWith(stored, name) : [];
    const own = envFiles.flatMap((path) => {
      const value = valueIn(variablesOfFile(stored, path), name);
      return value === undefined || value === valueIn(variables, name) ? [] : [[path, value] as const];
    });
    return {
      name,
      value: showValues ? valueIn(variables, name) : undefined,
      ...(stored.lockedVariables.includes(name) && { locked: true }),
      ...(envFiles.length > 0 && { envFiles }),
      ...(showValues && own.length > 0 && { fileValues: Object.fromEntries(own) }),
    };
  });
  await printList(context.io, listingOf(rows, stored), rows, { ...flags, ...(showValues && { trunc: false }) });
  for (const { path, variables: own } of showValues && envFile === undefined ? stored.envFiles : []) {
    if (Object.entries(own).some(([name, value]) => names.has(name) && valueIn(variables, name) !== value))
      note(context.io, `note: ${path} has values of its own; see ${command('ls', '--for', path, '--show-values')}`);
  }
}
