import { placeholderPrefix, placeholdersIn } from '../../proto/model/stacks/secret-variables.ts';
import {
  childOf,
  dataOf,
  entriesOf,
  itemsOf,
  mapEntries,
  mapServices,
  tableOf,
  textOf,
  type Entry,
  type Table,
  type Tree,
} from './tree.ts';

type Services = readonly (readonly [string, Entry])[];

/**
 * Removes the services whose profiles are off, and the secrets and configs that only those services use, whose files need not exist.
 * `complete` adds the variables from an active service's env files, because those variables may refer to secrets too.
 */
export function selectProfiles(
  file: Table,
  profiles: readonly string[],
  complete: (service: Table, key: string) => Table,
): { file: Table; inactive: string[] } {
  const { active = [], inactive = [] } = Object.groupBy(entriesOf(childOf(file, 'services')), ([, { value }]) =>
    isActive(value, profiles) ? 'active' : 'inactive',
  );
  const narrowed = mapEntries(file, (section, value) => (section === 'services' ? tableOf(active, value.at) : value));
  const completed = mapServices(narrowed, complete);
  const services = [...entriesOf(childOf(completed, 'services'))];
  const selected = mapEntries(completed, (section, value) => {
    if (section !== 'secrets' && section !== 'configs') return value;
    const [needed, optional] = [sourcesOf(services, section), sourcesOf(inactive, section)];
    return tableOf(
      [...entriesOf(value)].filter(([name]) => needed.has(name) || !optional.has(name)),
      value.at,
    );
  });
  return { file: selected, inactive: inactive.map(([name]) => name) };
}

/** The profiles of the services with these short or full names. */
export function profilesOf(file: Table, stack: string, names: readonly string[]): string[] {
  return [...entriesOf(childOf(file, 'services'))]
    .filter(([key]) => names.includes(key) || names.includes(`${stack}_${key}`))
    .flatMap(([, { value }]) => itemsOf(childOf(value, 'profiles')).flatMap((item) => textOf(item) ?? []));
}

function isActive(service: Tree, profiles: readonly string[]): boolean {
  const own = itemsOf(childOf(service, 'profiles')).map(textOf);
  // A service without profiles is always active. The profile with the empty name is enabled when no other profile is.
  return (
    own.length === 0 || (profiles.length === 0 ? [''] : profiles).some((name) => name === '*' || own.includes(name))
  );
}

function sourcesOf(services: Services, section: string): ReadonlySet<string | undefined> {
  const users = services.flatMap(([, { value }]) => [value, childOf(value, 'build')]);
  const references = users.flatMap((user) => itemsOf(childOf(user, section)));
  const texts = section === 'secrets' ? services.flatMap(([, { value }]) => textsOf(dataOf(value))) : [];
  const keys = texts.flatMap(placeholdersIn).map((placeholder) => placeholder.slice(placeholderPrefix.length));
  return new Set([...keys, ...references.map((item) => textOf(childOf(item, 'source') ?? item))]);
}

function textsOf(data: unknown): string[] {
  return typeof data === 'object' && data !== null ? Object.values(data).flatMap(textsOf) : [String(data)];
}
