/** Makes a decoded message immutable all the way down. Byte arrays cannot be frozen; nobody writes into them. */
export function freeze<T extends object>(value: T): T {
  // Runs for every part of every write: no lists are made on the way.
  for (const name in value) {
    const child = value[name];
    if (typeof child === 'object' && child !== null && !Object.isFrozen(child) && !ArrayBuffer.isView(child))
      freeze(child);
  }
  return Object.freeze(value);
}
