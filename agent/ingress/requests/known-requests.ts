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

export const knownRequestSections: readonly string[] = [
  `backend ${kindsTable}`,
  `  stick-table type binary len 20 size ${kindsMax} expire 1d`,
  `backend ${knownRejectionsTable}`,
  '  stick-table type string len 80 size 1m store conn_cnt',
];

/**
 * The rules for a service's backend. They must follow every other rule that tracks `sc1`, because HAProxy has only three such counters,
 * and the first rule that tracks one keeps it.
 */
export function knownRequestRules(backendId: string): string[] {
  const kind = 'var(txn.kind)';
  // The statuses 401, 403, 408 and 429 depend on the client rather than on the kind of request, so a password guesser is not counted.
  const isRejected = '{ status 400:499 } !{ status 401 403 408 429 }';
  const isMissingItem = '{ status 404 410 } { var(txn.kind_has_id) -m found }';
  return [
    // A kind is the method, host and path. Every path segment with a digit is taken for an ID, and replaced.
    'http-request set-var(txn.kind_method) method',
    `http-request set-var(txn.kind) base,bytes(0,${urlBytesMax}),regsub('"/[^/0-9]*[0-9][^/]*"',/0,g),concat(/${backendId}/,txn.kind_method),sha1`,
    // A good release answers 404 for an ID that does not exist, whether that ID is in the path or in the query.
    'http-request set-var(txn.kind_has_id) bool(1) if { path -m reg [0-9] } || { query -m found }',
    `http-response track-sc1 ${kind} table ${kindsTable} if { status lt 400 }`,
    `http-response set-var(txn.rejecting_slot) srv_name if ${isRejected} { ${kind},in_table(${kindsTable}) }`,
    `http-response unset-var(txn.rejecting_slot) if ${isMissingItem}`,
    `http-response track-sc1 be_name,concat(/,txn.rejecting_slot) table ${knownRejectionsTable} if { var(txn.rejecting_slot) -m found }`,
  ];
}
