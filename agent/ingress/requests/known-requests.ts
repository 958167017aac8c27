/**
 * The lines of HAProxy's configuration that count 4xx responses to known requests. A request is known if a task of its backend has
 * answered one of the same kind with a status below 400. A broken release rejects known requests, whereas a scanner asks for others.
 */

/** The stick table that counts the rejected known requests of each `<backend>/<server>`. */
export const knownRejectionsTable = 'known-rejections';
/** The stick table that holds a hash of each known kind of request. When it is full, HAProxy drops the oldest entries. */
const kindsTable = 'known-requests';
const kindsMax = 20_000;
/** Only this much of the host and path is read, which bounds the work for each request. */
const urlBytesMax = 200;
/** The stick table that holds each kind of request that a task has served lately, together with that task's ID. */
const servedTable = 'served-requests';
/** Matches a path segment that is taken for an ID: one with a digit, unless it starts like the API version `v1`. */
const idSegment = '/([^/v0-9][^/0-9]*|v[^/0-9]+)?[0-9][^/]*';

/** Makes every task prove again that it serves the kinds with an ID. An unchanged nginx would otherwise vouch for a new app behind it. */
export const forgetServedCommand = `clear table ${servedTable}`;

/** The name under which a worker finds itself in the `peers` section. */
export const localPeer = 'local';
/**
 * Where a new worker receives the known requests from the worker that it replaces. Only the proxy's network namespace has this address. A
 * Unix socket would not do, because a worker binds it before its chroot and connects to it afterwards.
 */
const localPeerAddress = '127.0.0.1:1024';

export const knownRequestSections: readonly string[] = [
  // Only the known requests outlast a reload. The agent expects a new worker's counters to start at zero, and a reload may change which
  // paths a task is asked for.
  'peers reload',
  `  peer ${localPeer} ${localPeerAddress}`,
  `backend ${kindsTable}`,
  `  stick-table type binary len 20 size ${kindsMax} expire 1d peers reload`,
  `backend ${servedTable}`,
  `  stick-table type string len 80 size ${kindsMax} expire 2m`,
  `backend ${knownRejectionsTable}`,
  '  stick-table type string len 80 size 1m store conn_cnt',
];

/**
 * The rules for a service's backend. They must follow every other rule that tracks `sc1`, because HAProxy has only three such counters,
 * and the first rule that tracks one keeps it. `slot` is the expression for `<backend>/<server>`, which the file `tasksMap` maps to a
 * task's ID.
 */
export function knownRequestRules(backendId: string, slot: string, tasksMap: string): string[] {
  const [kind, taskKind] = ['var(txn.kind)', 'var(txn.task_kind)'];
  const isKnown = `{ ${kind},in_table(${kindsTable}) }`;
  const isServed = `{ ${taskKind},in_table(${servedTable}) }`;
  const hasId = '{ var(txn.kind_has_id) -m found }';
  // The statuses 408 and 429 depend on the client rather than on the kind of request. So does a 401 for a password guesser's POST.
  const isRejected = '{ status 400:499 } !{ status 408 429 } !{ var(txn.is_failed_login) -m found }';
  return [
    // A kind is the method, host and path, in which every ID is replaced.
    'http-request set-var(txn.kind_method) method',
    `http-request set-var(txn.kind) base,bytes(0,${urlBytesMax}),regsub('"${idSegment}"',/0,g),concat(/${backendId}/,txn.kind_method),sha1`,
    'http-request set-var(txn.kind_has_id) bool(1) if { path -m reg [0-9] } || { query -m found }',
    `http-response set-var(txn.kind_task) ${slot},map(${tasksMap}) if ${hasId}`,
    `http-response set-var(txn.task_kind) ${kind},hex,concat(/,txn.kind_task) if ${hasId}`,
    // A response can update only one table, so a success goes to the one that lacks it.
    `http-response track-sc1 ${taskKind} table ${servedTable} if ${hasId} !${isServed} { status lt 400 } ${isKnown}`,
    `http-response track-sc1 ${kind} table ${kindsTable} if { status lt 400 }`,
    // A good task answers 404 for an ID that does not exist, in the path or in the query, but serves other IDs. A task that has lost the
    // route serves none, whatever the old tasks beside it do.
    `http-response set-var(txn.is_missing_item) bool(1) if { status 404 410 } ${hasId} ${isServed}`,
    'http-response set-var(txn.is_failed_login) bool(1) if { status 401 } !METH_GET',
    `http-response track-sc1 ${slot} table ${knownRejectionsTable} if ${isRejected} ${isKnown} !{ var(txn.is_missing_item) -m found }`,
  ];
}
