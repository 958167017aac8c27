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
}

/** A column is left out if no row has a value in it. The env files need `-o wide`, unless a variable is stored for files alone. */
function listingOf(rows: readonly Row[], { variables }: StackVariables): Listing<Row> {
  const optional: Listing<Row>['columns'] = [
    { title: 'LOCKED', value: ({ locked }) => (locked ? 'yes' : '') },
    {
      title: 'ENV FILES',
      ...(rows.every(({ name }) => Object.hasOwn(variables, name)) && { wide: true }),
      value: ({ envFiles = [] }) => envFiles.join(', '),
    },
  ];
  return {
    id: ({ name }) => name,
    columns: [
      { title: 'NAME', value: ({ name }) => name },
      { title: 'VALUE', value: ({ value }) => value ?? '(hidden)' },
      ...optional.filter((column) => rows.some((row) => column.value(row, true) !== '')),
    ],
  };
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
    return {
      name,
      value: showValues ? valueIn(variables, name) : undefined,
      ...(stored.lockedVariables.includes(name) && { locked: true }),
      ...(envFiles.length > 0 && { envFiles }),
    };
  });
  await printList(context.io, listingOf(rows, stored), rows, { ...flags, ...(showValues && { trunc: false }) });
  for (const { path, variables: own } of showValues && envFile === undefined ? stored.envFiles : []) {
    if (Object.entries(own).some(([name, value]) => names.has(name) && valueIn(variables, name) !== value))
      note(context.io, `note: ${path} has values of its own; see ${command('ls', '--for', path, '--show-values')}`);
  }
}
