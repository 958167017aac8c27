import { networkInterfaces } from 'node:os';
import { Notifier, SerialQueue, sleep, type Input, type Reconciler } from '../../../proto/base/index.ts';
import type { ObservedPort } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { Netlink, deleteConntrackEntries, multicastGroup, run, runOrThrow } from '../../host/index.ts';
import type { BaseContext } from '../base-context.ts';
import { PublishedTimeouts } from '../balancer/conntrack-timeouts.ts';
import { families, type Family } from '../ip.ts';
import { AgentPresence } from './agent-presence.ts';
import { userChain } from './firewall-hooks.ts';
import {
  datagramRoutes,
  firewallPatch,
  firewallTables,
  firewallText,
  isIntact,
  readPorts,
  readSaved,
  removalText,
  staleFlowTest,
} from './firewall-plan.ts';
import type { DatagramRoutes, FirewallState, SavedRules, Table } from './firewall-plan.ts';
import { Firewalld } from './firewalld.ts';
import { Timer, attempted, kernelChanges, tap, reconcileDelayMs, startReconciler } from '../start-reconciler.ts';
import { repairCounts } from '../namespaces/repair-counts.ts';

const programs = { ipv4: 'iptables', ipv6: 'ip6tables' } as const;
const applyTimeoutMs = 60_000;
/**
 * The minimum pause between two iptables updates. Each update starts two processes, so changes within this interval are applied together.
 */
const pauseMs = 50;
/** NFT_MSG_GETGEN of the subsystem nf_tables. */
const getGeneration = (10 << 8) | 16;
/** How often the rules are audited with iptables-legacy. The period is short, because iptables-legacy sends no change notifications. */
const legacyAuditMs = 5000;

export interface FirewallOptions {
  readonly desired: () => FirewallState;
  /** The interfaces that firewalld must trust. */
  readonly devices: () => readonly string[];
  readonly inputs: readonly Input[];
  /** Awaited between computing the rules and applying them. */
  readonly beforeApply: () => Promise<unknown>;
}

/** Keeps the host's iptables chains in their desired state, and restores them after a flush or reload by others. */
export class Firewall {
  readonly #context: BaseContext;
  readonly #options: FirewallOptions;
  readonly #netlink = Netlink.open(undefined, 'netfilter');
  readonly #tables: Partial<Record<Family, readonly Table[]>> = {};
  /** Serializes audits and updates, because an audit must not read the rules while they are being written. */
  readonly #queue = new SerialQueue();
  readonly #timeouts = new PublishedTimeouts();
  readonly #presence: AgentPresence;
  readonly #drift = new Notifier();
  readonly #verified = new Notifier();
  readonly #auditTimer: Timer;
  readonly #rules: Reconciler;
  readonly #audit: Reconciler;
  readonly #firewalld: Reconciler;
  /** The last nftables ruleset generation that is known to contain no change by another program. */
  #generation = -1;
  /** The generation at which an audit last found all rules in place. */
  #intactGeneration = -1;
  #isAuditDue = false;
  #isLegacy = false;
  #appliedAtMs = -Infinity;
  #datagramRoutes: DatagramRoutes = [];

  constructor(context: BaseContext, options: FirewallOptions) {
    const firewalld = new Firewalld(this.#netlink);
    this.#context = context;
    this.#options = options;
    this.#presence = new AgentPresence(context);
    this.#auditTimer = new Timer(context.clock);
    this.#audit = startReconciler(context, 'failed to check iptables rules', {
      inputs: [
        kernelChanges(context.clock, { protocol: 'netfilter', groups: [multicastGroup.netfilter] }),
        tap(this.#auditTimer, () => (this.#isAuditDue = true)),
      ],
      reconcile: () => this.#queue.run(() => this.#verify()),
    });
    this.#rules = startReconciler(context, 'failed to apply iptables rules', {
      inputs: [...options.inputs, this.#drift],
      reconcile: (signal) => this.#reconcile(signal),
    });
    this.#firewalld = startReconciler(
      context,
      "failed to update firewalld's trusted zone; it may block container traffic",
      { inputs: [this.#verified], reconcile: () => firewalld.trust(options.devices()) },
    );
  }

  async applied(): Promise<void> {
    await this.#rules.applied();
    await attempted(this.#firewalld.applied());
  }

  /** The targets of published ports, read from the kernel. */
  async observe(): Promise<ObservedPort[]> {
    return readPorts((await Promise.all(families.map(save))).join('\n'));
  }

  /** Stops, and removes the agent's chains and jumps. The operator's chain stays if it has rules. */
  async remove(): Promise<void> {
    await this.stop();
    await Promise.all([...families.map(removeAll), this.#timeouts.remove()]);
  }

  async stop(): Promise<void> {
    await Promise.all([this.#rules.stop(), this.#audit.stop(), this.#firewalld.stop(), this.#presence.stop()]);
    this.#netlink.close();
  }

  get #auditMs(): number {
    return this.#isLegacy ? legacyAuditMs : reconcileDelayMs.audit;
  }

  async #reconcile(signal: AbortSignal): Promise<void> {
    const { clock, report } = this.#context;
    // Wait until `pauseMs` has passed since the last update. `Math.abs` bounds the wait if the wall clock was set back.
    await sleep(clock, Math.max(0, pauseMs - Math.abs(clock.now() - this.#appliedAtMs)));
    const state = this.#options.desired();
    await this.#options.beforeApply();
    if (signal.aborted) return;
    await this.#queue.run(() => this.#apply(state));
    await this.#flushStaleFlows(datagramRoutes(state)).catch((error: unknown) =>
      report('failed to flush conntrack entries; UDP traffic to a published port may still reach its old destination', {
        error,
      }),
    );
  }

  async #apply(state: FirewallState): Promise<void> {
    const isUntouched = this.#generation === -1 || this.#generation === (await this.#readGeneration());
    await this.#timeouts
      .apply(state)
      .catch((error: unknown) =>
        this.#context.report(
          'failed to set conntrack timeouts; half-closed connections to published ports may end after a minute',
          { error },
        ),
      );
    const hasFallbacks = state.services.some(({ local, remote }) => local.length > 0 && remote.length > 0);
    const detectsAbsence = hasFallbacks && (await this.#presence.isSupported());
    const results = families.map((family) =>
      this.#applyFamily(family, firewallTables(family, { ...state, detectsAbsence })),
    );
    // Wait for both address families before throwing, so that a retry does not overlap the update that is still running.
    await Promise.allSettled(results);
    if (detectsAbsence) await this.#presence.announce();
    await Promise.all(results);
    this.#appliedAtMs = this.#context.clock.now();
    // Record the new generation only if no other program had changed the rules. A patch does not undo such a change, so the audit must
    // still notice it.
    if (isUntouched) this.#generation = await this.#readGeneration();
    this.#auditTimer.start(this.#auditMs);
    this.#verified.notify();
  }

  /**
   * Deletes the conntrack entries of UDP flows to published ports whose targets have changed. Conntrack keeps sending a flow to its first
   * destination while the sender continues, so the flow would never reach a new container.
   */
  async #flushStaleFlows(after: DatagramRoutes): Promise<void> {
    const isStale = staleFlowTest(this.#datagramRoutes, after);
    this.#datagramRoutes = after;
    if (isStale === undefined) return;
    const own = new Set(Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address)));
    await deleteConntrackEntries(
      this.#netlink,
      (flow) => (own.has(flow.destination) || flow.destination.startsWith('127.')) && isStale(flow),
    );
  }

  async #applyFamily(family: Family, tables: readonly Table[]): Promise<void> {
    const before = this.#tables[family];
    const restore = (input: string): Promise<unknown> =>
      runOrThrow(`${programs[family]}-restore`, ['--noflush', '--wait'], { input, timeoutMs: applyTimeoutMs });
    const replace = async (): Promise<unknown> => restore(firewallText(tables, await this.#prepare(family)));
    const patch = before && firewallPatch(before, tables);
    delete this.#tables[family];
    if (patch === undefined) await replace();
    // Fall back to a full rewrite, because a patch fails if another program has just deleted its chains.
    else if (patch !== '') await restore(patch).catch(replace);
    this.#tables[family] = tables;
  }

  /**
   * Creates the operator's chain TS-USER, which must exist before a rule jumps to it, and returns the jumps that the kernel has. The agent
   * never modifies that chain's rules.
   */
  async #prepare(family: Family) {
    const { code, stderr } = await run(programs[family], ['--wait', '-N', userChain]);
    // `-N` also fails if the chain already exists. If the chain cannot be listed either, the kernel does not support iptables at all.
    if (code !== 0 && (await run(programs[family], ['--wait', '-S', userChain])).code !== 0) {
      const option = stderr.includes('(legacy)')
        ? `${programs[family]}-legacy`
        : `nf_tables and CONFIG_NF_TABLES_${family.toUpperCase()}`;
      throw new AppError(
        'unsupported',
        `${programs[family]} cannot create a chain; check that the kernel supports ${option}, and reboot if it was upgraded: ${stderr.trim()}`,
      );
    }
    return (await this.#read(family)).jumps;
  }

  async #read(family: Family): Promise<SavedRules> {
    const saved = await save(family);
    this.#isLegacy ||= !saved.includes('(nf_tables)');
    return readSaved(saved);
  }

  /**
   * Audits the kernel's rules, and triggers a rewrite if they have drifted. It compares them with the rules applied last, because the
   * desired rules may be newer.
   */
  async #verify(): Promise<void> {
    if (this.#appliedAtMs === -Infinity) return;
    const generation = await this.#readGeneration();
    if (!this.#isAuditDue && generation === this.#generation) return;
    // Skip reading the rules if the generation is unchanged. That is not safe with iptables-legacy, whose changes do not increase the
    // generation.
    const isUnchanged = generation === this.#intactGeneration && generation !== -1 && !this.#isLegacy;
    const intact = isUnchanged ? [] : await Promise.all(families.map((family) => this.#isIntact(family)));
    this.#generation = generation;
    this.#intactGeneration = intact.every(Boolean) ? generation : -1;
    this.#isAuditDue = false;
    this.#auditTimer.start(this.#auditMs);
    if (intact.every(Boolean)) return this.#verified.notify();
    this.#context.report('iptables rules were changed externally; restoring them', {});
    repairCounts.firewall++;
    this.#timeouts.forget();
    for (const [index, family] of families.entries()) if (intact[index] === false) delete this.#tables[family];
    this.#drift.notify();
  }

  /** Whether the kernel still has the rules that were applied for an address family. Also true if those rules are about to be rewritten. */
  async #isIntact(family: Family): Promise<boolean> {
    const tables = this.#tables[family];
    return tables === undefined || isIntact(tables, await this.#read(family));
  }

  /** Reads the nftables ruleset generation, which increases with every rule change. Returns -1 if the kernel lacks nftables. */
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
