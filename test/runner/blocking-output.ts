/**
 * Makes a test file wait until the runner has read its results. With `--test-force-exit`, Node otherwise exits without writing the last
 * of them if the runner is busy. Node has no public way to make a pipe blocking.
 */
const output: NodeJS.WriteStream & { _handle?: { setBlocking(isBlocking: boolean): void } } = process.stdout;
output['_handle']?.setBlocking(true);
