/** The commands that health entries suggest. Code decides by a remedy's kind, and only `commandOf` turns one into text. */
import { tsctl } from '../../base/text/command-line.ts';

const onlyShows = { acts: false, losesData: false } as const;
const keepsData = { acts: true, losesData: false } as const;
const losesData = { acts: true, losesData: true } as const;

/** A kind is a command's name. It includes a flag if that flag changes what the command does to data. */
export const remedyKinds = {
  'backup configure': keepsData,
  'backup ls': onlyShows,
  'backup rehearse': keepsData,
  'backup restore': losesData,
  'backup restore --dry-run': keepsData,
  'backup rm': losesData,
  'backup run': keepsData,
  'backup verify': keepsData,
  'cluster ca': keepsData,
  'cluster notify show': onlyShows,
  'cluster notify test': keepsData,
  'cluster update': keepsData,
  'config rotate': keepsData,
  'credential create': keepsData,
  'credential ls': onlyShows,
  'credential revoke': keepsData,
  doctor: onlyShows,
  'ingress cert add': keepsData,
  'ingress cert renew': keepsData,
  'ingress configure': keepsData,
  'ingress inspect': onlyShows,
  'ingress ip ls': onlyShows,
  'machine replace': keepsData,
  'machine ssh': keepsData,
  'machine upgrade': keepsData,
  'network check': onlyShows,
  'network flows': onlyShows,
  'network trace': onlyShows,
  'node ls': onlyShows,
  'node ps': onlyShows,
  'node rm': losesData,
  'node stats': onlyShows,
  'node update': keepsData,
  'operation ls': onlyShows,
  'operation wait': onlyShows,
  'secret rotate': keepsData,
  'service inspect': onlyShows,
  'service logs': onlyShows,
  'service ps': onlyShows,
  'service rebalance': keepsData,
  'service rm': losesData,
  'service rollback': keepsData,
  'service run': keepsData,
  'service scale': keepsData,
  'service stats': onlyShows,
  'service update': keepsData,
  'stack history': onlyShows,
  'stack import --undo': losesData,
  'stack rollback': keepsData,
  'stack rollback --with-data': losesData,
  'stack start': keepsData,
  'stack status': onlyShows,
  'stack wait': onlyShows,
  start: keepsData,
  stats: onlyShows,
  status: onlyShows,
  'system df': onlyShows,
  'system prune': keepsData,
  unpause: keepsData,
  'volume adopt': losesData,
  'volume backup': keepsData,
  'volume forget': losesData,
  'volume inspect': onlyShows,
  'volume ls': onlyShows,
  'volume merge': keepsData,
  'volume move': keepsData,
  'volume promote': losesData,
  'volume rm': losesData,
} as const;

export type RemedyKind = keyof typeof remedyKinds;

export interface Remedy {
  readonly kind: RemedyKind;
  readonly args: string[];
  /** The hostname for `--node`. */
  readonly node?: string;
  /** Whether the command gives up writes or deletes data. */
  readonly losesData: boolean;
}

export function suggest(kind: RemedyKind, ...args: readonly string[]): Remedy {
  return { kind, args: [...args], losesData: remedyKinds[kind].losesData };
}

/** Whether a command changes nothing. That is not known of a kind from a later release. */
export function isOnlyShowing(kind: string): boolean {
  return Object.hasOwn(remedyKinds, kind) && !remedyKinds[kind as RemedyKind].acts;
}

/** A remedy that acts on one node's own containers, images or volumes. */
export function suggestOn(node: string, kind: RemedyKind, ...args: readonly string[]): Remedy {
  return { ...suggest(kind, ...args), node };
}

export function commandOf({ kind, args, node }: Remedy): string {
  return tsctl(...(node === undefined ? [] : ['--node', node]), ...kind.split(' '), ...args);
}
