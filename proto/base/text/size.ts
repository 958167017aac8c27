/**
 * Parses a size such as `64m`, `1.5GB`, `512KiB` or `4096` into bytes. Units are powers of 1024, as in Docker's flags. Returns undefined
 * for invalid text.
 */
export function parseSize(text: string): number | undefined {
  const [, number, unit = ''] = /^(\d+(?:\.\d+)?)\s*([kmgtp]?)i?b?$/i.exec(text.trim()) ?? [];
  if (number === undefined) return undefined;
  return Math.round(Number(number) * 1024 ** ['', 'k', 'm', 'g', 't', 'p'].indexOf(unit.toLowerCase()));
}

/** Formats a size in powers of 1000, such as `12.3MB`, as `docker images` does. */
export function decimalSize(bytes: number): string {
  return scaled(bytes, 1000, ['B', 'kB', 'MB', 'GB', 'TB', 'PB']);
}

/** Formats a size in powers of 1024, such as `12.3MiB`, as `docker stats` does for memory. */
export function binarySize(bytes: number): string {
  return scaled(bytes, 1024, ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']);
}

function scaled(value: number, base: number, units: readonly string[]): string {
  const exponent = value < base ? 0 : Math.min(units.length - 1, Math.floor(Math.log(value) / Math.log(base)));
  const number = value / base ** exponent;
  return `${Number(number.toPrecision(number >= 1000 ? 4 : 3))}${units[exponent]}`;
}
