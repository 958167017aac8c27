import type { ServiceSpec } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { Service } from '../../../../proto/model/index.ts';
import { nameInPreview } from '../../../../proto/model/stacks/preview-names.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import { fullServiceName } from '../../../client/local-project.ts';
import type { Project } from '../../../compose/project.ts';
import { specsOf } from './changes.ts';

/**
 * The variables that are unset in this deploy, and whose values in the last deploy the cluster has not recorded. That happens after a
 * deploy by an earlier release or by Docker's client.
 */
export interface Blanks {
  readonly names: readonly string[];
  /** The command that stores the first of the variables. */
  readonly setCommand: string;
  /**
   * Loads the project with a placeholder for each unset variable, which shows where the variables are used. Returns undefined if the
   * placeholders make the project invalid.
   */
  readonly marked: () => Promise<Project | undefined>;
}

/** Refuses a deploy in which an unset variable would shorten or blank a value that is currently deployed. */
export async function refuseBlanks(
  blanks: Blanks | undefined,
  project: Project,
  stored: readonly Service[],
): Promise<void> {
  if (blanks === undefined || stored.length === 0) return;
  const marked = await blanks.marked();
  const blanked = specsOf(project).services.flatMap((spec) => {
    const [values, deployed, withMarks] = [
      [spec],
      stored.map((one) => one.spec),
      marked ? specsOf(marked).services : [],
    ].map((specs) => specs.filter(({ name }) => name === spec.name).map(valuesOf)[0]);
    return [...(deployed ?? [])]
      .filter(([key, old]) => (values?.get(key) ?? '').length < old.length)
      .filter(([key]) => withMarks === undefined || withMarks.get(key) !== values?.get(key))
      .map(([key]) => `${key} of ${spec.name}`);
  });
  if (blanked.length === 0) return;
  throw new AppError(
    'invalid',
    `these variables are not set: ${blanks.names.join(', ')}; that would blank ${blanked.join(', ')}\n` +
      `set them in the shell or in .env, or store each, as in ${blanks.setCommand}; to deploy an empty value, set NAME=`,
  );
}

/** A missing env file of which the cluster does not know whether the deployed services have variables from it. */
export interface UnrecordedFile {
  readonly path: string;
  /** The keys of the services that name the file. */
  readonly services: readonly string[];
  readonly advice: string;
}

/** Refuses a deploy in which a service with such a file would lose variables. */
export function refuseLostVariables(
  files: readonly UnrecordedFile[],
  project: Project,
  stored: readonly Service[],
): void {
  const { name: stack, preview } = project;
  const namesIn = (env: readonly string[] = []): string[] => env.map((entry) => entry.split('=', 1).join(''));
  for (const { path, services, advice } of files) {
    for (const key of services) {
      const name = preview
        ? nameInPreview(preview.original, stack, fullServiceName(preview.original, key))
        : fullServiceName(stack, key);
      const wanted = project.services.find(({ spec }) => spec.name === name);
      const kept = namesIn(wanted?.spec.task?.container?.env);
      const deployed = stored.find(({ spec }) => spec.name === name);
      const lost = namesIn(deployed?.spec.task.container.env).filter((one) => !kept.includes(one));
      if (wanted === undefined || lost.length === 0) continue;
      throw new AppError(
        'invalid',
        `the env file ${path} is missing, and ${name} would lose ${lost.join(', ')}\n` +
          `${advice}; to deploy without the file's variables, create an empty file`,
      );
    }
  }
}

function valuesOf({ labels, task: { container } }: ServiceSpec): Map<string, string> {
  const { env, command, args, healthCheck, mounts, user } = container;
  return new Map([
    ...env.map((entry) => entry.split(/=(.*)/s)).map(([name, value = '']) => [`environment.${name}`, value] as const),
    ...Object.entries({ ...container.labels, ...labels }).map(([key, value]) => [`labels.${key}`, value] as const),
    ...mounts.map(({ source, target }) => [`the mount at ${target}`, source] as const),
    ['command', [...command, ...args].join('')],
    ['healthcheck.test', healthCheck?.test.join('') ?? ''],
    ['user', user],
  ]);
}
