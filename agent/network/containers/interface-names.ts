import { interfaceNameOf, problemsOfInterfaceNames } from '../../../proto/model/network/interface-name.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { AttachmentRequest } from '../types.ts';

/**
 * PURE. Names a new interface for each attachment, in a container that already has the interfaces `present`. An attachment that asks for
 * no name gets the first `ethN` that is neither present nor asked for.
 */
export function nameInterfaces(
  attachments: readonly AttachmentRequest[],
  present: readonly string[],
): (readonly [attachment: AttachmentRequest, device: string])[] {
  const [problem] = problemsOfInterfaceNames(attachments);
  if (problem !== undefined) throw new AppError('invalid', problem);
  const asked = attachments.flatMap((attachment) => interfaceNameOf(attachment) ?? []);
  const used = asked.find((name) => present.includes(name));
  if (used !== undefined) throw new AppError('invalid', `the container already has an interface named "${used}"`);
  const taken = new Set([...present, ...asked]);
  return attachments.map((attachment) => [attachment, interfaceNameOf(attachment) ?? takeAutomaticName(taken)]);
}

function takeAutomaticName(taken: Set<string>): string {
  let number = 0;
  while (taken.has(`eth${number}`)) number++;
  taken.add(`eth${number}`);
  return `eth${number}`;
}
