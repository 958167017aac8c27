import type { ReportActionRequestInput } from '../../proto/gen/tallship/v1/ReportActionRequest.ts';
import type { Control } from './control.ts';

const timeoutMs = 2000;

/** Adds an action that no manager can observe to the audit log. Never throws: the action must work without a manager. */
export async function reportAction(
  context: { control(): Promise<Control> },
  request: ReportActionRequestInput,
): Promise<void> {
  await context
    .control()
    .then((control) => control.service('Audit').reportAction(request, { timeoutMs }))
    .catch(() => undefined);
}
