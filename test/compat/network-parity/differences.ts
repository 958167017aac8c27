/** Turns what programs see under Docker Compose into what they see under Tallship. */
import type { Observations } from './observe.ts';

type Change = (seen: Observations) => Observations;

/** Rewrites the answers to the questions that match. */
const change =
  (questions: RegExp, rewrite: (lines: string[]) => string[]): Change =>
  (seen) =>
    Object.fromEntries(
      Object.entries(seen).map(([key, lines]) => [key, questions.test(key) ? rewrite(lines).toSorted() : lines]),
    );

const replace = (questions: RegExp, from: string | RegExp, to: string): Change =>
  change(questions, (lines) => lines.map((line) => line.replace(from, to)));

const add = (questions: RegExp, ...added: string[]): Change => change(questions, (lines) => [...lines, ...added]);

/** The keys are the subjects in the manual's table of differences. */
export const differences: Readonly<Record<string, readonly Change[]>> = {
  Names: [replace(/: DNS /, /\{(server|pool)\}/, '{virtual}')],
  'Source addresses': [replace(/^client: source /, /^((?:neighbour|server) sees .*)\{client\}/, '$1{virtual}')],
  'The host': [
    change(/^host: container's address/, () => ['unreachable']),
    replace(/^client: source at/, /^host sees .*/, 'host sees {ts_gwbridge}'),
    change(/broadcast/, (lines) => lines.filter((line) => !line.startsWith('host '))),
  ],
  'Default route': [replace(/^tied:/, '10.95.0.1', '10.94.0.1'), replace(/: routes/, /^default .*/, '$& onlink')],
  IPv6: [
    add(/^(client|hidden): addresses/, 'eth0 {link-local}/64'),
    add(/^(client|hidden): IPv6 routes/, 'fe80::/64 dev eth0'),
    add(/^client: addresses/, 'eth0 {substitute}/128'),
    add(/^client: IPv6 routes/, '{substitute} dev eth0', 'default via {substitute} dev eth0'),
    add(/^server: addresses/, 'eth1 {link-local}/64', 'eth1 {substitute}/128'),
    add(/^server: IPv6 routes/, 'fe80::/64 dev eth1', '{substitute} dev eth1'),
  ],
  MTU: [
    replace(/^hidden: interfaces/, 'mtu 1500', 'mtu 1450'),
    replace(/: sizes to (a container|the gateway)/, /(?<=out: )1500/, '1450'),
    replace(/: sizes to a container/, /(?<=back: )1500/, '1450'),
  ],
  'Published ports': [
    replace(/: hops to a forwarded port/, '1 hops, needs a limit of 2', '2 hops, needs a limit of 3'),
  ],
  Macvlan: [add(/^hub: routing rules/, 'from {lan}')],
};
