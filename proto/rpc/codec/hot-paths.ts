import type { ServiceTypes } from '../../gen/index.ts';

type RpcName = { [Name in keyof ServiceTypes]: `${Name}/${keyof ServiceTypes[Name] & string}` }[keyof ServiceTypes];

interface HotPath {
  /** The names of the benchmarks (`npm run bench`) whose results depend on this method. */
  readonly benchmarks: readonly string[];
  /** Whether clients also bypass grpc-js (`direct/direct.ts`): always, or if they set `isDirect`. Servers accept both. */
  readonly direct?: 'always' | 'optional';
}

/**
 * The methods that use the compiled codec (`encoder.ts`, `decoder.ts`), as do messages with published ports. The rest use proto-loader, which
 * takes three to four times the CPU for stored objects, and 50 ms or more on first use. Add a method only if a benchmark shows the need.
 */
export const hotPaths: Readonly<Partial<Record<string, HotPath>>> = {
  'RaftTransport/Stream': { benchmarks: ['raft'], direct: 'always' },
  'Dispatcher/Session': { benchmarks: ['scale'], direct: 'optional' },
  'LogStore/Append': { benchmarks: ['idle'], direct: 'optional' },
  'StateEncryption/GetKeySettings': { benchmarks: ['idle'], direct: 'optional' },
  'Control/Get': { benchmarks: ['control-api'] },
  'Control/List': { benchmarks: ['control-api', 'scale'] },
  'Control/Change': { benchmarks: ['control-api', 'scale'], direct: 'optional' },
  'Control/Sync': { benchmarks: ['control-api'], direct: 'optional' },
  'Control/Watch': { benchmarks: ['control-api', 'scale'], direct: 'optional' },
  'Control/Tunnel': { benchmarks: ['transfer'] },
  'Control/PlanDeployment': { benchmarks: ['remote'] },
  'Control/ListShortfalls': { benchmarks: ['remote'] },
  'Control/PlanVolumes': { benchmarks: ['remote'] },
  'Control/SubmitDeployment': { benchmarks: ['remote'] },
  'Control/WatchDeployment': { benchmarks: ['remote'] },
  'Telemetry/ReadFlows': { benchmarks: ['diagnosis'] },
  'Dispatcher/AcceptTunnel': { benchmarks: ['transfer'] },
} satisfies Partial<Record<RpcName, HotPath>>;
