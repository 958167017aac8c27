import { dataPathPortOf, observationOf, type Topology } from './model.ts';

/** What is wrong, host by host, in words. A host that does not answer at all is named once, not by all the others, too. */
export function problemsOf({ hosts }: Topology): { readonly host: string; readonly problem: string }[] {
  const others = new Map(hosts.map((host) => [observationOf(host)?.vtep ?? '', host.name]));
  return hosts.flatMap((host) => {
    if ('error' in host.seen) return [{ host: host.name, problem: host.seen.error }];
    const paths = (host.seen.poorPaths ?? []).flatMap(({ vtep, mtu }) => {
      const other = others.get(vtep);
      return mtu > 0 || other === undefined
        ? []
        : [
            `no reply from ${other} over VXLAN; is the data path port (${dataPathPortOf(hosts)}/udp) open between them?`,
          ];
    });
    return [...paths, ...host.seen.differences].map((problem) => ({ host: host.name, problem }));
  });
}

/** Paths that work, but carry less than the hosts' own devices. */
export function reducedMtuPathsOf({ hosts }: Topology): string[] {
  const names = new Map(hosts.map((host) => [observationOf(host)?.vtep ?? '', host.name]));
  return hosts.flatMap((host) =>
    (observationOf(host)?.poorPaths ?? [])
      .filter(({ mtu }) => mtu > 0)
      .map(({ vtep, mtu }) => `${host.name} to ${names.get(vtep) ?? vtep}: ${mtu} bytes`),
  );
}
