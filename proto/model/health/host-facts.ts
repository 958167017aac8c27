import { previousReleaseDirectory, releaseDirectory } from '../cluster/upgrade-state.ts';
import { knownFault, type Fault } from './faults/fault.ts';

export interface HostAddress {
  readonly device: string;
  readonly address: string;
  readonly mtu: number;
}

export interface AgentFacts {
  /** The node's ID. Empty if the host is in no cluster, or is a locked manager. */
  readonly nodeId: string;
  readonly isManager: boolean;
  readonly lockReason?: string;
  /** Set if any of the agent's tests of its host fails. */
  readonly conditions?: readonly Fault[];
  /** Set if any of those tests was slow, or could not run, in the past hour. */
  readonly inconclusiveTests?: readonly Fault[];
}

/** What the checks need to know about a host. Collecting it changes nothing there. */
export interface Facts {
  readonly hostname: string;
  readonly system: string;
  readonly kernel: string;
  readonly machine: string;
  readonly hasSystemd: boolean;
  readonly missingPrograms: readonly string[];
  /** The programs that failed when they were asked for facts, which are therefore incomplete. */
  readonly failedPrograms: readonly string[];
  readonly missingModules: readonly string[];
  /** Build options that the kernel's configuration shows as off. */
  readonly missingOptions: readonly string[];
  /** One sentence for each thing that the host cannot do, with the remedy. */
  readonly missingFeatures: readonly string[];
  /** Whether the kernel's `modules.dep` exists. Without it, a module that is not loaded may still be built in. */
  readonly hasModuleList: boolean;
  readonly missingControllers: readonly string[];
  readonly freeBytes: number;
  readonly totalBytes: number;
  /**
   * The offset of the host's clock from this computer's. It is a lower bound, because the part that the round trip could explain is left
   * out.
   */
  readonly clockOffsetMs: number;
  /** The program that listens on each port, by keys such as `2377/tcp`. */
  readonly listeners: ReadonlyMap<string, string>;
  /** Whether Tallship's HAProxy is running, as opposed to an HAProxy that the host runs for itself. */
  readonly runsProxy: boolean;
  /** The firewall manager that is active on the host. */
  readonly firewall?: 'ufw' | 'firewalld' | undefined;
  readonly addresses: readonly HostAddress[];
  readonly routes: readonly { readonly cidr: string; readonly device: string }[];
  /** The local address of the SSH connection. */
  readonly sshAddress: string;
  readonly agent: AgentFacts | undefined;
  /** Why an installed agent did not respond. */
  readonly agentError: string | undefined;
  readonly hasCertificate: boolean;
  readonly isDebianPackage: boolean;
  /** The SHA-256 of the tarball that `tsctl machine` installed, if it did. */
  readonly archiveDigest: string;
  readonly hasPreviousRelease: boolean;
}

export const digestFile = `${releaseDirectory}/archive.sha256`;

/** The shell script that collects the facts, as lines of `key value`. It uses only programs that a minimal server has. */
const script = String.raw`set +e
echo "uname $(uname -snrm)"
[ -d /run/systemd/system ] && echo systemd yes
[ -e "/lib/modules/$(uname -r)/modules.dep" ] && echo module-list yes
for name in memory cpu pids; do
  [ -d /sys/fs/cgroup/$name ] || grep -qw $name /sys/fs/cgroup/cgroup.controllers || echo "missing-controller $name"
done
df -Pk /var/lib/tallship /var/lib | sed -n '2s/^/disk /p'
ss -Hlntu >/dev/null || echo failed-program ss
ip -o route >/dev/null || echo failed-program ip
ss -Hlntup | sed 's/^/listener /'
for pid in $(ss -Hlntp sport = :80 | grep -oE 'pid=[0-9]+' | cut -c 5-); do
  grep -qa /ingress/haproxy.cfg "/proc/$pid/cmdline" && echo proxy yes
done
[ -x /usr/sbin/ufw ] && grep -qx ENABLED=yes /etc/ufw/ufw.conf && echo ufw yes
[ -x /usr/bin/firewall-cmd ] && systemctl -q is-active firewalld && echo firewalld yes
ip -o link | sed 's/^/link /'
ip -o address show up scope global | sed 's/^/address /'
{ ip -o route; ip -o -6 route; } | sed 's/^/route /'
[ -e /var/lib/tallship/agent/node.crt ] && echo certificate yes
[ -e /var/lib/dpkg/info/tallship.list ] && grep -q /bin/tsagent /var/lib/dpkg/info/tallship.list && echo deb yes
[ -d ${previousReleaseDirectory} ] && echo previous-release yes
echo "digest $(cat ${digestFile})"
true`;

/** The script whose output `parseFacts` reads. `checkHost` is the text of `deploy/check-host`. */
export function factsScript(checkHost: string): string {
  return `[ "$(uname)" != Linux ] || (set -- --list\n${checkHost})\n${script}`;
}

export function parseFacts(output: string): Omit<Facts, 'clockOffsetMs' | 'sshAddress'> {
  const lines = Map.groupBy(output.split('\n'), (line) => line.split(' ')[0]);
  const all = (key: string): string[] => (lines.get(key) ?? []).map((line) => line.slice(key.length).trim());
  const rows = (key: string): string[][] => all(key).map((line) => line.split(/\s+/));
  const after = (row: readonly string[], word: string): string => row[row.indexOf(word) + 1] ?? '';
  const [system = '', hostname = '', kernel = '', machine = ''] = rows('uname')[0] ?? [];
  const mtus = new Map(rows('link').map((row) => [row[0], Number(after(row, 'mtu'))]));
  const info = all('info').find((line) => line.startsWith('{'));
  return {
    system,
    hostname,
    kernel,
    machine,
    hasSystemd: lines.has('systemd'),
    missingPrograms: all('missing-program'),
    failedPrograms: all('failed-program'),
    missingModules: all('missing-module'),
    missingOptions: all('missing-option'),
    missingFeatures: all('missing-feature'),
    hasModuleList: lines.has('module-list'),
    missingControllers: all('missing-controller'),
    freeBytes: Number(rows('disk')[0]?.[3]) * 1024,
    totalBytes: Number(rows('disk')[0]?.[1]) * 1024,
    listeners: new Map(
      rows('listener').map((row) => [
        `${row[4]?.split(':').at(-1)}/${row[0]}`,
        /"(.*?)"/.exec(row.join(' '))?.[1] ?? 'another program',
      ]),
    ),
    runsProxy: lines.has('proxy'),
    firewall: (['ufw', 'firewalld'] as const).find((name) => lines.has(name)),
    addresses: rows('address').map(([index, device = '', , cidr = '']) => ({
      device,
      address: cidr.replace(/\/\d+$/, ''),
      mtu: mtus.get(index) ?? 0,
    })),
    routes: rows('route').map((row) => ({ cidr: row[0] ?? '', device: after(row, 'dev') })),
    agent: info === undefined ? undefined : parseAgent(info),
    agentError: info === undefined ? all('info').at(-1)?.replace('tsctl: ', '') : undefined,
    hasCertificate: lines.has('certificate'),
    isDebianPackage: lines.has('deb'),
    archiveDigest: all('digest')[0] ?? '',
    hasPreviousRelease: lines.has('previous-release'),
  };
}

function parseAgent(json: string): AgentFacts {
  const info = JSON.parse(json) as {
    Swarm: {
      NodeID: string;
      ControlAvailable: boolean;
      LocalNodeState: string;
      Error: string;
      Conditions?: Fault[];
      InconclusiveTests?: Fault[];
    };
  };
  const { Conditions, InconclusiveTests } = info.Swarm;
  const known = (faults: Fault[]): Fault[] => faults.flatMap((one) => knownFault(one) ?? []);
  return {
    nodeId: info.Swarm.NodeID,
    isManager: info.Swarm.ControlAvailable,
    ...(info.Swarm.LocalNodeState === 'locked' && { lockReason: info.Swarm.Error }),
    ...(Conditions && { conditions: known(Conditions) }),
    ...(InconclusiveTests && { inconclusiveTests: known(InconclusiveTests) }),
  };
}

export function nodeIdOf({ agent }: Facts): string | undefined {
  return agent?.nodeId || undefined;
}

export function isMember(facts: Facts): boolean {
  return nodeIdOf(facts) !== undefined || facts.hasCertificate || facts.agent?.lockReason !== undefined;
}

export function architectureOf({ machine }: Facts): 'amd64' | 'arm64' | undefined {
  return machine === 'x86_64' ? 'amd64' : machine === 'aarch64' ? 'arm64' : undefined;
}
