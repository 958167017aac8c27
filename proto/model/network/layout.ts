/** The layouts of an overlay network. See deploy/docs/reference/networking.md#interfaces. */
import type { ClusterSpec } from '../../gen/tallship/v1/ClusterSpec.ts';
import type { NetworkSpecInput } from '../../gen/tallship/v1/NetworkSpec.ts';

export const layoutOption = 'layout';
const layouts: readonly string[] = ['compose', 'swarm'];
/** The setting `networkLayout` of a new cluster. */
export const networkLayoutDefault = 'compose';

export function problemsOfLayout(subject: string, layout: string | undefined): string[] {
  if (layout === undefined || layouts.includes(layout)) return [];
  return [`${subject} must be ${layouts.join(' or ')}, not ${JSON.stringify(layout)}`];
}

export const problemsOfLayoutOption = ({ name, driverOptions }: NetworkSpecInput): string[] =>
  problemsOfLayout(`network ${name}: the option ${layoutOption}`, driverOptions?.[layoutOption]);

/** Whether a network that is created from this spec gives each container a single interface. */
export function getsSingleInterface(spec: NetworkSpecInput, cluster?: Pick<ClusterSpec, 'networkLayout'>): boolean {
  const isOverlay = (spec.driver || 'overlay') === 'overlay';
  return isOverlay && (spec.driverOptions?.[layoutOption] ?? cluster?.networkLayout) === 'compose';
}
