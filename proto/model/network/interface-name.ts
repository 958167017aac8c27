/** The names that a user chooses for a container's network interfaces. */
import { repeated } from '../validate-name.ts';

/** Docker's endpoint option. As under Docker Compose, the key `interface_name` is stored as this option. */
export const interfaceNameOption = 'com.docker.network.endpoint.ifname';

/** The kernel's limit. */
export const interfaceNameBytesMax = 15;

/** The loopback interface, and the names that the kernel keeps for directories of /proc and /sys. */
const reservedNames: readonly string[] = ['lo', 'all', 'default', '.', '..'];

interface Attachment {
  readonly driverOptions?: Readonly<Record<string, string>> | undefined;
}

/** The name that an attachment asks for, or undefined if its interface gets the next free `ethN`. */
export function interfaceNameOf({ driverOptions }: Attachment): string | undefined {
  return driverOptions?.[interfaceNameOption] || undefined;
}

export function namesInterfaces(attachments: readonly Attachment[] = []): boolean {
  return attachments.some((attachment) => interfaceNameOf(attachment) !== undefined);
}

/** Checks the names that the attachments of one container ask for. */
export function problemsOfInterfaceNames(attachments: readonly Attachment[]): string[] {
  const names = attachments.flatMap((attachment) => interfaceNameOf(attachment) ?? []);
  return [
    ...names.flatMap((name) => {
      const fault = faultOf(name);
      return fault === undefined ? [] : `invalid interface name ${JSON.stringify(name)}: ${fault}`;
    }),
    ...repeated(names).map((name) => `interface name ${JSON.stringify(name)} is used for more than one network`),
  ];
}

function faultOf(name: string): string | undefined {
  // The kernel would replace `%d` with a number.
  if (/[^!-~]|[/:%]/.test(name)) return 'use printable ASCII characters other than a space, "/", ":" and "%"';
  if (name.length > interfaceNameBytesMax) return `it is longer than ${interfaceNameBytesMax} characters`;
  return reservedNames.includes(name) ? 'the kernel reserves it' : undefined;
}
