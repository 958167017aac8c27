/** The commands that health entries suggest. Code decides by a remedy's kind, and only `commandOf` turns one into text. */
import { tsctl } from '../../base/text/command-line.ts';

const readOnly = { acts: false, losesData: false } as const;
const keepsData = { acts: true, losesData: false } as const;
const losesData = { acts: true, losesData: true } as const;

/** A kind is a command's name. It includes a flag if that flag changes what the command does to data. */
export const remedyKinds = {
  'backup configure': keepsData,
  'backup ls': readOnly,
  'backup rehearse': keepsData,
  'backup restore': losesData,
  'backup restore --dry-run': keepsData,
  'backup rm': losesData,
  'backup run': keepsData,
  'backup verify': keepsData,
  'cluster ca': keepsData,
  'cluster notify show': readOnly,
  'cluster notify test': keepsData,
  'cluster reconnect': losesData,
  'cluster recover': losesData,
  'cluster update': keepsData,
  'config rotate': keepsData,
  'credential create': keepsData,
  'credential ls': readOnly,
  'credential revoke': keepsData,
  doctor: readOnly,
  'ingress cert add': keepsData,
  'ingress cert renew': keepsData,
  'ingress configure': keepsData,
  'ingress inspect': readOnly,
  'ingress ip ls': readOnly,
  'machine replace': keepsData,
  'machine ssh': keepsData,
  'machine upgrade': keepsData,
  'network check': readOnly,
  'network flows': readOnly,
  'network trace': readOnly,
  'node ls': readOnly,
  'node ps': readOnly,
  'node rm': losesData,
  'node stats': readOnly,
  'node update': keepsData,
  'operation ls': readOnly,
  'operation wait': readOnly,
  'secret rotate': keepsData,
  'service inspect': readOnly,
  'service logs': readOnly,
  'service ps': readOnly,
  'service rebalance': keepsData,
  'service rm': losesData,
  'service rollback': keepsData,
  'service run': keepsData,
  'service scale': keepsData,
  'service stats': readOnly,
  'service update': keepsData,
  'stack history': readOnly,
  'stack import --undo': losesData,
  'stack logs': readOnly,
  'stack rollback': keepsData,
  'stack rollback --with-data': losesData,
  'stack start': keepsData,
  'stack status': readOnly,
  'stack wait': readOnly,
  start: keepsData,
  stats: readOnly,
  status: readOnly,
  'system df': readOnly,
  'system prune': keepsData,
  unpause: keepsData,
  'volume adopt': losesData,
  'volume backup': keepsData,
  'volume forget': losesData,
  'volume inspect': readOnly,
  'volume ls': readOnly,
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
export function isReadOnly(kind: string): boolean {
  return Object.hasOwn(remedyKinds, kind) && !remedyKinds[kind as RemedyKind].acts;
}

/** A remedy that acts on one node's own containers, images or volumes. */
export function suggestOn(node: string, kind: RemedyKind, ...args: readonly string[]): Remedy {
  return { ...suggest(kind, ...args), node };
}

export function commandOf({ kind, args, node }: Remedy): string {
  return tsctl(...(node === undefined ? [] : ['--node', node]), ...kind.split(' '), ...args);
}
