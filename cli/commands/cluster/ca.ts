import { Command } from 'commander';
import { delayMsMax, timeoutSignal } from '../../../proto/base/clock.ts';
import type { Cluster, Node } from '../../../proto/model/index.ts';
import { hasOutdatedRoots, isRootRotating } from '../../../proto/model/cluster/root-rotation.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Control } from '../../client/control.ts';
import { watchLive } from '../../client/watch-live.ts';
import { listSome } from '../../output/units.ts';
import { parseDuration } from '../../values/quantity.ts';
import type { Context } from '../../context.ts';
import { note, print, type Io } from '../../base/io.ts';
import { LiveLines } from '../../output/live-lines.ts';
import { noExternalCa } from './settings.ts';
import { take } from '../shared/flags.ts';
import { withUnsupported } from '../shared/unsupported.ts';

interface CaFlags {
  readonly rotate?: boolean;
  readonly certExpiry?: string;
  readonly detach?: boolean;
  readonly quiet?: boolean;
  readonly timeout: string;
}

const noOwnRoot = 'the managers generate the root CA themselves';
const namesShownMax = 10;

export function caCommand(context: Context): Command {
  const command = new Command('ca')
    .description('Print or rotate the root CA certificate')
    .option('--rotate', 'replace the root CA, all node certificates and the join tokens')
    .option('--cert-expiry <duration>', 'with --rotate: lifetime of node certificates')
    .option('-d, --detach', 'return without waiting for the rotation')
    .option('-q, --quiet', 'do not print progress')
    .option('--timeout <duration>', 'maximum time to wait for the rotation', '10m');
  return withUnsupported(
    command,
    ['--ca-cert <file>', noOwnRoot],
    ['--ca-key <file>', noOwnRoot],
    ['--external-ca <spec>', noExternalCa],
  ).action((flags: CaFlags) => run(context, flags));
}

async function run(context: Context, flags: CaFlags): Promise<void> {
  const { io } = context;
  if (flags.certExpiry !== undefined && !flags.rotate) {
    throw new AppError('invalid', '--cert-expiry requires --rotate; or use `tsctl cluster update --cert-expiry`');
  }
  const timeoutMs = take('--timeout', parseDuration(flags.timeout));
  const control = await context.control();
  if (flags.rotate) {
    await requestRotation(control, flags);
    if (flags.detach) return;
    await waitForRotation(io, control, timeoutMs, flags);
  }
  for (const cluster of await control.list('CLUSTER')) {
    print(io, cluster.rootCertificate.trimEnd());
    if (!flags.quiet) reportState(io, cluster, await control.list('NODE'));
  }
}

async function requestRotation(control: Control, { certExpiry }: CaFlags): Promise<void> {
  const lifetime =
    certExpiry === undefined ? {} : { certificateLifetimeMs: take('--cert-expiry', parseDuration(certExpiry)) };
  // Compute the new counter once, before the first attempt, so that a retry does not rotate the CA twice.
  const forceRotate = ((await control.get('CLUSTER', '')).spec.forceRotate ?? 0) + 1;
  await control.change(async () => {
    const { id, version, spec } = await control.get('CLUSTER', '');
    return [{ action: 'UPDATE', object: { cluster: { id, version, spec: { ...spec, ...lifetime, forceRotate } } } }];
  });
}

async function waitForRotation(io: Io, control: Control, timeoutMs: number, { quiet }: CaFlags): Promise<void> {
  const signal = AbortSignal.any([io.signal, timeoutSignal(io.clock, Math.min(timeoutMs, delayMsMax))]);
  using lines = new LiveLines(io);
  let waiting = '';
  for await (const live of watchLive(control, { kinds: ['CLUSTER', 'NODE'] }, signal)) {
    if (![...live.CLUSTER.values()].some(isRootRotating)) {
      if (quiet) return;
      lines.show(['The root CA and the join tokens have been replaced.']);
      lines.keep();
      note(io, 'Run `tsctl cluster snapshot`: the nodes no longer trust the CA in earlier backups.');
      return;
    }
    const names = outdatedNames([...live.NODE.values()].filter(({ status }) => status.state !== 'DOWN'));
    waiting = names === '' ? '' : ` (waiting for ${names})`;
    if (!quiet) lines.show([`Rotating the root CA${lines.isLive ? waiting : ''}`]);
  }
  throw new AppError(
    io.signal.aborted ? 'cancelled' : 'timeout',
    `the rotation continues in the background${waiting}; see \`tsctl cluster ca\``,
  );
}

function reportState(io: Io, cluster: Cluster, nodes: readonly Node[]): void {
  const names = outdatedNames(nodes);
  if (isRootRotating(cluster))
    note(io, `A rotation is in progress${names === '' ? '' : `; not updated yet: ${names}`}.`);
  else if (names !== '') note(io, `These nodes switch to this root when they return: ${names}.`);
}

function outdatedNames(nodes: readonly Node[]): string {
  const names = nodes.filter(hasOutdatedRoots).map(({ id, description }) => description.hostname || id);
  return listSome(names.toSorted(), namesShownMax);
}
