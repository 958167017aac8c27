/** The layouts of an overlay network. See deploy/docs/reference/networking.md#interfaces. */
import type { ClusterSpec } from '../../gen/tallship/v1/ClusterSpec.ts';
import type { NetworkSpecInput } from '../../gen/tallship/v1/NetworkSpec.ts';
import type { ObservedNetwork } from './observation.ts';

export const layoutOption = 'layout';
const layouts: readonly string[] = ['compose', 'swarm'];
/** The setting `networkLayout` of a new cluster. */
export const networkLayoutDefault = 'compose';

/** The name of an overlay network's layout. */
export const layoutOf = ({ singleInterface }: { readonly singleInterface?: boolean | undefined }): string =>
  singleInterface === true ? 'compose' : 'swarm';

/** An overlay network's layout and gateway, as the topology has them. */
export function observedLayout(network: {
  readonly singleInterface?: boolean | undefined;
  readonly internal: boolean;
  readonly subnets: readonly { readonly gateway: string }[];
}): Pick<ObservedNetwork, 'singleInterface' | 'gateways'> {
  const { singleInterface, internal, subnets } = network;
  if (singleInterface !== true) return {};
  // Containers use the gateway of the first subnet of each address family.
  const gateways = [false, true].flatMap(
    (isIpv6) => subnets.find(({ gateway }) => gateway.includes(':') === isIpv6)?.gateway ?? [],
  );
  return internal || gateways.length === 0 ? { singleInterface } : { singleInterface, gateways };
}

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
