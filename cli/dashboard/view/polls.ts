/** For how long after a successful poll the page keeps its answer in place of an error. */
const recentMs = 15_000;

/**
 * Returns a function that is told the outcome of each poll, and says whether the page shows that outcome. A single failure right after a
 * success is not shown, because it is usually a reconnect, and the page would flip between two pictures of the same cluster.
 */
export function pollFilter(): (hasFailed: boolean, nowMs: number) => boolean {
  let answeredAtMs = -Infinity;
  return (hasFailed, nowMs) => {
    const isShown = !hasFailed || nowMs - answeredAtMs > recentMs;
    answeredAtMs = hasFailed ? -Infinity : nowMs;
    return isShown;
  };
}
