/** What `stack import` asks of a node. cli/commands/stack/import/README.md describes the protocol. */
import { tsctl } from '../../base/text/command-line.ts';
import type { AnonymousMount } from '../../gen/tallship/v1/AnonymousMount.ts';
import type { ContainerSpec } from '../../gen/tallship/v1/ContainerSpec.ts';
import type { DataSize } from '../../gen/tallship/v1/DataSize.ts';
import type { CopyPass, SyncRecords } from './volume-move.ts';

/**
 * The agent's route for a step. The request's body is the step, and the connection is then upgraded. The client sends the step's input
 * as it is. The agent answers in Docker's frames: the step's output as standard output, and then an `ImportReply` as standard error.
 */
export const importRoute = '/volume-data/import';

/** Where a Docker host has a directory for each project that is or was being imported from it. */
export const importStateDirectory = '/var/lib/tallship-import';

/** A volume, directory or file that an import creates on a node. */
export interface ImportedData {
  /** The volume's name, or the path on the node. */
  readonly source: string;
  readonly isFile: boolean;
  readonly labels: Readonly<Record<string, string>>;
  readonly anonymous?: AnonymousMount | undefined;
}

export type ImportAction =
  | { readonly type: 'describe'; readonly sources: readonly string[]; readonly sizes?: Sizes | undefined }
  | { readonly type: 'prepare'; readonly sizes: Sizes }
  | { readonly type: 'fetch'; readonly image: FetchedImage }
  | {
      readonly type: 'invalidate' | 'receive';
      readonly item: string;
      readonly pass: CopyPass;
      /** Set if the node is the Docker host, and so reads the original itself. */
      readonly original?: { readonly root: string; readonly work: string } | undefined;
    }
  | {
      readonly type: 'install';
      readonly items: readonly ImportedData[];
      /** The directories of this node that the stack takes over without a copy. */
      readonly inPlace: readonly string[];
      /** The same directories without symbolic links. A client of format version 5 omits them. */
      readonly realPaths?: readonly string[] | undefined;
      readonly records: SyncRecords;
    }
  /** `isUnserved` says that only the tasks of the closed stack have changed the installed copies. */
  | { readonly type: 'withdraw'; readonly isUnserved: boolean }
  | { readonly type: 'reserve' | 'finish' };

type Sizes = Readonly<Record<string, DataSize>>;
type FetchedImage = Pick<ContainerSpec, 'image' | 'imageContent' | 'labels' | 'platform' | 'registryAuth'>;

/** `id` is the same for each attempt to import one project from one Docker host. */
export type ImportStep = ImportAction & { readonly id: string };

export interface ImportReply {
  readonly error?: string;
  /** The described sources that hold data which does not come from this import. */
  readonly taken?: readonly string[];
  /** The sources of which this import has a copy on the node. After `withdraw`, those that it took out of use. */
  readonly copied?: readonly string[];
  readonly freeBytes?: number;
  readonly receivedBytes?: number;
}

/** The command that returns a stack to its Docker host. It needs no project directory. */
export function undoImportCommand(stack: string, address: string): string {
  return tsctl('stack', 'import', '--undo', '-p', stack, address);
}
