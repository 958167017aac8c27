import { childOf, entriesOf, itemsOf, mapEntries, tableOf, textOf, type Entry, type Table, type Tree } from './tree.ts';

type Services = readonly (readonly [string, Entry])[];

/** Removes the services whose profiles are off, and the secrets and configs that only they use: those files need not exist. */
export function selectProfiles(file: Table, profiles: readonly string[]): { file: Table; inactive: string[] } {
  const { active = [], inactive = [] } = Object.groupBy(entriesOf(childOf(file, 'services')), ([, { value }]) =>
    isActive(value, profiles) ? 'active' : 'inactive',
  );
  const selected = mapEntries(file, (section, value) => {
    if (section === 'services') return tableOf(active, value.at);
    if (section !== 'secrets' && section !== 'configs') return value;
    const [needed, optional] = [sourcesOf(active, section), sourcesOf(inactive, section)];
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
  // The empty profile is on when no other is.
  return (
    own.length === 0 || (profiles.length === 0 ? [''] : profiles).some((name) => name === '*' || own.includes(name))
  );
}

function sourcesOf(services: Services, section: string): ReadonlySet<string | undefined> {
  const users = services.flatMap(([, { value }]) => [value, childOf(value, 'build')]);
  const references = users.flatMap((user) => itemsOf(childOf(user, section)));
  return new Set(references.map((item) => textOf(childOf(item, 'source') ?? item)));
}
