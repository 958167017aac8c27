/** The driver options of networks: those that each driver supports, and what happens to the others. */
import type { NetworkSpecInput } from '../../gen/tallship/v1/NetworkSpec.ts';
import type { Finding } from '../labels/check.ts';
import { layoutOption } from './layout.ts';

const bridge = 'com.docker.network.bridge';
export const bridgeNameOption = `${bridge}.name`;
export const iccOption = `${bridge}.enable_icc`;
export const masqueradeOption = `${bridge}.enable_ip_masquerade`;

const mtu = ['com.docker.network.driver.mtu', 'mtu'];
const honoured: ReadonlyMap<string, readonly string[]> = new Map([
  ['overlay', ['encrypted', layoutOption, ...mtu]],
  ['bridge', [bridgeNameOption, iccOption, masqueradeOption, ...mtu]],
  ['macvlan', ['parent', 'macvlan_mode', ...mtu]],
]);

/** Whether a driver option that is on by default has been set to a false value. */
export function isTurnedOff(value: string | undefined): boolean {
  return /^(0|f|false|no|off)$/i.test(value ?? '');
}

/** Describes what would be exposed if this driver option were ignored. Undefined if the option restricts no traffic. */
function exposureOf(key: string, value: string): string | undefined {
  if (key === iccOption && isTurnedOff(value))
    return 'the containers would still reach each other; use separate networks or a network policy';
  if (key === `${bridge}.host_binding_ipv4` && !['', '0.0.0.0', '::'].includes(value))
    return 'ports would still be published on every address; give the address with each published port';
  return undefined;
}

/**
 * Checks a network's driver options. An option that the driver does not support gets a warning, or an error if the user would rely on a
 * protection that does not exist.
 */
export function checkNetworkOptions({ driver = '', driverOptions = {} }: NetworkSpecInput): Finding[] {
  const known = honoured.get(driver);
  // Report nothing for an unknown driver, because `problemsOfNetwork` refuses it.
  if (known === undefined) return [];
  return Object.entries(driverOptions).flatMap(([key, value]): Finding[] => {
    if (known.includes(key)) return [];
    const exposure = exposureOf(key, value);
    if (exposure !== undefined)
      return [{ key, message: `option ${key}=${value} is not supported by the ${driver} driver: ${exposure}` }];
    return [{ key, message: `option ${key} has no effect: the ${driver} driver has no such option`, isWarning: true }];
  });
}
