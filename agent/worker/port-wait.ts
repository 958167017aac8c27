/**
 * Pure functions that judge whether a task with a domain listens on its port. It counts as running only then, so that an update never stops
 * its predecessor too early.
 */
import type { Fault } from '../../proto/model/health/faults/fault.ts';
import type { Listener } from '../../proto/model/index.ts';

/**
 * How long a task may take to listen on its port before it counts as failing its check. It is left running, and becomes healthy if it
 * listens later.
 */
const startMsMax = 90_000;
/**
 * How long a task may listen only on localhost before that counts as a failure. Some servers, such as database images, do so while they
 * initialize.
 */
const loopbackMsMax = 15_000;
/**
 * How long a task may listen only on other ports before its port label is suspected. A server may open its metrics port before its main
 * one.
 */
const otherPortMsMax = 15_000;
const portsShownMax = 5;

export interface PortWait {
  readonly fault: Fault;
  readonly isOverdue: boolean;
  /** Whether the task has listened only on other ports for so long that its port label is probably wrong. */
  readonly isSuspect: boolean;
}

/** Explains why the proxy cannot connect to the task's port. Returns undefined if it can. */
export function judgePort(port: number, listeners: readonly Listener[], ranMs: number): PortWait | undefined {
  const open = listeners.filter(({ loopback }) => !loopback).map((listener) => listener.port);
  if (open.includes(port)) return undefined;
  if (listeners.some((listener) => listener.port === port)) {
    const fault = { kind: 'port-on-localhost', params: { port: String(port) } } as const;
    return { fault, isOverdue: ranMs >= loopbackMsMax, isSuspect: false };
  }
  const others = open.toSorted((a, b) => a - b).slice(0, portsShownMax);
  const isOverdue = ranMs >= startMsMax;
  const params = { port: String(port), phase: isOverdue ? 'overdue' : 'starting' };
  if (others.length === 0) return { fault: { kind: 'port-closed', params }, isOverdue, isSuspect: false };
  const fault = { kind: 'port-wrong', params: { ...params, others: others.join(', ') } } as const;
  return { fault, isOverdue, isSuspect: ranMs >= otherPortMsMax };
}
