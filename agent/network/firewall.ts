import { networkInterfaces } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import type { ObservedPort } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { Netlink, NetlinkNotifications, deleteConntrackEntries, noticeGroup, run, runOrThrow } from '../host/index.ts';
import { DebounceTimer, reconcileDelayMs } from './debounce-timer.ts';
import { canonical, families } from './ip.ts';
import type { Family } from './ip.ts';
import {
  datagramRoutes,
  findDatagramRoute,
  firewallPatch,
  firewallTables,
  firewallText,
  isIntact,
  readPorts,
  readSaved,
  removalText,
  userChain,
} from './firewall-plan.ts';
import type { DatagramRoutes, FirewallState, SavedRules, Table } from './firewall-plan.ts';
import { Firewalld } from './firewalld.ts';
import { repairCounts } from './repairs.ts';

const programs = { ipv4: 'iptables', ipv6: 'ip6tables' } as const;
const applyTimeoutMs = 60_000;
/** Each text costs two processes. While many containers start, changes of this long go together into one. */
const pauseMs = 50;
/** NFT_MSG_GETGEN of the subsystem nf_tables. */
const getGeneration = (10 << 8) | 16;
/** The older kernel interface of iptables tells nothing of changes: there we look at the rules themselves, seldom. */
const blindLookMs = 5000;

export interface FirewallOptions {
  readonly desired: () => FirewallState;
  readonly report: (message: string, details: object) => void;
}

/** Keeps the host's iptables chains as desired. Wishes that come while one text is applied go together into the next. */
export class Firewall implements Disposable {
  readonly #options: FirewallOptions;
  readonly #netlink = Netlink.open(undefined, 'netfilter');
  readonly #firewalld = new Firewalld(this.#netlink);
  readonly #applied: Partial<Record<Family, readonly Table[]>> = {};
  readonly #lock = new KeyedLock();
  #next: Promise<void> | undefined;
  readonly #notices = new NetlinkNotifications({
    protocol: 'netfilter',
    groups: [noticeGroup.netfilter],
    hear: () => this.#notice.within(reconcileDelayMs.soon),
  });
  readonly #notice = new DebounceTimer(() =>
    this.#look(async () => (await this.#readGeneration()) !== this.#generation),
  );
  readonly #round = new DebounceTimer(() => this.#look(() => Promise.resolve(true)));
  /** The number of the rules' last change that is known to be our own. */
  #generation = -1;
  #appliedAt = -Infinity;
  /** Where datagrams to published ports are led now. */
  #datagrams: DatagramRoutes = new Map();
  #ended = false;

  constructor(options: FirewallOptions) {
    this.#options = options;
  }

  /** Settles when the rules that were desired at the time of the call are in the kernel. */
  ensure(): Promise<void> {
    this.#next ??= this.#lock.run('', async () => {
      await sleep(Math.max(0, this.#appliedAt + pauseMs - performance.now()));
      this.#next = undefined;
      await this.#apply();
    });
    return this.#next;
  }

  /** Where published ports lead to, as the kernel has it now. */
  async observe(): Promise<ObservedPort[]> {
    return readPorts((await Promise.all(families.map(save))).join('\n'));
  }

  /** Takes all our chains and jumps away; the operator's chain stays when it has rules. */
  async remove(): Promise<void> {
    this.#ended = true;
    await this.#lock.run('', () => Promise.all(families.map((family) => removeAll(family))));
  }

  [Symbol.dispose](): void {
    this.#ended = true;
    this.#notice[Symbol.dispose]();
    this.#round[Symbol.dispose]();
    this.#notices[Symbol.dispose]();
    this.#netlink.close();
  }

  async #apply(): Promise<void> {
    const isUntouched = this.#generation === -1 || this.#generation === (await this.#readGeneration());
    const state = this.#options.desired();
    await Promise.all(families.map((family) => this.#applyFamily(family, firewallTables(family, state))));
    this.#appliedAt = performance.now();
    // A patch does not undo someone else's change, so that must still be noticed.
    if (isUntouched) this.#generation = await this.#readGeneration();
    this.#round.within(reconcileDelayMs.unasked);
    await this.#syncFirewalld();
    await this.#leadDatagrams(datagramRoutes(state)).catch((error: unknown) =>
      this.#options.report(
        'failed to flush conntrack entries; UDP traffic to a published port may still reach its old destination',
        { error },
      ),
    );
  }

  /**
   * The kernel leads a conversation where its first datagram went, for as long as the sender goes on: it would never reach a container that
   * came later or took another's place.
   */
  async #leadDatagrams(after: DatagramRoutes): Promise<void> {
    const before = this.#datagrams;
    this.#datagrams = after;
    const changed = new Set(
      [...before.keys(), ...after.keys()].filter(
        (port) => JSON.stringify(before.get(port)) !== JSON.stringify(after.get(port)),
      ),
    );
    if (changed.size === 0) return;
    const own = new Set(Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address)));
    await deleteConntrackEntries(this.#netlink, ({ destination, port, answerer, answererPort }) => {
      if (!changed.has(port) || !(own.has(destination) || destination.startsWith('127.'))) return false;
      const route = findDatagramRoute(after, destination, port);
      return route?.targetPort !== answererPort || !route.targets.map(canonical).includes(answerer);
    });
  }

  async #applyFamily(family: Family, tables: readonly Table[]): Promise<void> {
    const before = this.#applied[family];
    const restore = (input: string): Promise<unknown> =>
      runOrThrow(`${programs[family]}-restore`, ['--noflush', '--wait'], { input, timeoutMs: applyTimeoutMs });
    const replace = async (): Promise<unknown> => restore(firewallText(tables, await this.#prepare(family)));
    const patch = before && firewallPatch(before, tables);
    delete this.#applied[family];
    if (patch === undefined) await replace();
    // A patch fails if someone has just deleted its chains.
    else if (patch !== '') await restore(patch).catch(replace);
    this.#applied[family] = tables;
  }

  /** The operator's chain must exist before a rule jumps to it; it is made empty, once, and never touched again. */
  async #prepare(family: Family) {
    const { code, stderr } = await run(programs[family], ['--wait', '-N', userChain]);
    // It also fails if the chain exists. Otherwise this first change shows that the kernel cannot serve iptables at all.
    if (code !== 0 && (await run(programs[family], ['--wait', '-S', userChain])).code !== 0) {
      const option = stderr.includes('(legacy)')
        ? `${programs[family]}-legacy`
        : `nf_tables and CONFIG_NF_TABLES_${family.toUpperCase()}`;
      throw new AppError(
        'unsupported',
        `${programs[family]} cannot create a chain; check that the kernel supports ${option}, and reboot if it was upgraded: ${stderr.trim()}`,
      );
    }
    return (await this.#read(family)).missingHooks;
  }

  async #read(family: Family): Promise<SavedRules> {
    const saved = await save(family);
    if (!saved.includes('(nf_tables)')) this.#round.within(blindLookMs);
    return readSaved(family, saved);
  }

  /** Puts our rules back after a flush or reload by others. */
  #look(isDue: () => Promise<boolean>): void {
    this.#lock
      .run('', async () => {
        if (!this.#ended && (await isDue())) await this.#verify();
      })
      .catch((error: unknown) => this.#options.report('failed to check iptables rules', { error }));
  }

  /** Judged by what was last applied: what is desired may have moved on, and waits for its own turn. */
  async #verify(): Promise<void> {
    const generation = await this.#readGeneration();
    const intact = await Promise.all(families.map((family) => this.#isIntact(family)));
    this.#generation = generation;
    this.#round.within(reconcileDelayMs.unasked);
    if (intact.every(Boolean)) return this.#syncFirewalld();
    this.#options.report('iptables rules were changed externally; restoring them', {});
    repairCounts.firewall++;
    await this.#apply();
  }

  async #syncFirewalld(): Promise<void> {
    const { bridges, ingress } = this.#options.desired();
    const devices = [...bridges, ...(ingress === undefined ? [] : [ingress])].map(({ device }) => device);
    await this.#firewalld.trust(devices).catch((error: unknown) => {
      this.#options.report("failed to update firewalld's trusted zone; it may block container traffic", { error });
      this.#round.within(blindLookMs);
    });
  }

  async #isIntact(family: Family): Promise<boolean> {
    const tables = this.#applied[family];
    const intact = tables !== undefined && isIntact(tables, await this.#read(family));
    if (!intact) delete this.#applied[family];
    return intact;
  }

  /** A number that grows with each change of any rule by anyone; -1 where the kernel has none. */
  async #readGeneration(): Promise<number> {
    try {
      const request = { action: 'read the ruleset generation', type: getGeneration, flags: 0, body: Buffer.alloc(4) };
      const { body } = await this.#netlink.ask(request);
      return body.readUInt32BE(8);
    } catch {
      return -1;
    }
  }
}

async function save(family: Family): Promise<string> {
  return (await runOrThrow(`${programs[family]}-save`, [], { timeoutMs: applyTimeoutMs })).stdout;
}

async function removeAll(family: Family): Promise<void> {
  const text = removalText(await save(family));
  if (text !== '') await runOrThrow(`${programs[family]}-restore`, ['--noflush', '--wait'], { input: text });
}
