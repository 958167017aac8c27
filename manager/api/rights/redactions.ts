import type { ClientCredential } from '../../../proto/gen/tallship/v1/ClientCredential.ts';
import type { ObjectInput } from '../../../proto/gen/tallship/v1/Object.ts';
import type { OpenProblemInput } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import { find } from '../../../proto/rpc/objects/find.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { isRecord } from '../../legacy/records.ts';
import { readOnlyTunnel } from './read-only-tunnel.ts';
import type { Rules } from './rule.ts';

/** Rules that remove sensitive data from the `read-only` methods, or limit them to dry runs, for every caller except admins. */
export const redactions: Rules<ClientCredential> = {
  Control: {
    Get: async (request, { next }) => redact(await next(request)),
    async List(request, { next }) {
      const page = await next(request);
      return { ...page, objects: (page.objects ?? []).map(redact) };
    },
    async *Watch(request, { next }) {
      for await (const event of next(request)) yield event.object ? { ...event, object: redact(event.object) } : event;
    },
    GetStackVariables: (request, { next, credential }) =>
      next(credential.role === 'deployer' ? request : { ...request, redacted: true }),
    PlanVolumes: (request, { next, credential }) =>
      next(credential.role === 'deployer' ? request : requireDryRun(request, credential)),
    Rebalance: (request, { next, credential }) => next(requireDryRun(request, credential)),
    async Tunnel(stream, { next, credential, store }) {
      if (credential.role === 'deployer') return next(stream);
      return next(await readOnlyTunnel(stream, (reference) => find(store.view(), 'NODE', reference)));
    },
  },
  // Hide the errors of certificate and floating IP hooks, because a hook's output may quote a secret.
  Certificates: {
    async ListCertificates(request, { next }) {
      const { certificates = [] } = await next(request);
      return {
        certificates: certificates.map((one) => {
          const { hookError: _, ...status } = one.status ?? {};
          return { ...one, status };
        }),
      };
    },
  },
  FloatingIps: {
    async ListFloatingIps(request, { next }) {
      const { addresses = [] } = await next(request);
      return { addresses: addresses.map((one) => ({ ...one, hookError: one.hookError ? 'the hook failed' : '' })) };
    },
  },
  Notifications: {
    async ListProblems(request, { next }) {
      const list = await next(request);
      const mark = (entries: readonly OpenProblemInput[] = []): OpenProblemInput[] =>
        entries.map((entry) => ({ ...entry, needsAdminToAcknowledge: true }));
      return { ...list, risks: mark(list.risks), acknowledged: mark(list.acknowledged) };
    },
    // Hide the host of each notification target, because some services put the secret into the host name.
    async GetNotifications(request, { next }) {
      const overview = await next(request);
      return { ...overview, targets: (overview.targets ?? []).map((target) => ({ ...target, host: '' })) };
    },
  },
};

function requireDryRun<Request extends { readonly dryRun: boolean }>(
  request: Request,
  { role }: ClientCredential,
): Request {
  if (request.dryRun) return request;
  throw new AppError('forbidden', `permission denied: a ${role} credential can only do this with --dry-run`);
}

const publicClusterFields = [
  'id',
  'version',
  'createdAtMs',
  'updatedAtMs',
  'formatVersion',
  'spec',
  'rootCertificate',
  'epoch',
  'completedForceRotate',
];

/**
 * Removes from an object what only admins may see. `present` has already removed what no client gets: secret data, registry logins and the
 * root key.
 */
function redact(object: ObjectInput): ObjectInput {
  const { cluster, config } = object;
  if (cluster) {
    return {
      cluster: Object.fromEntries(Object.entries(cluster).filter(([key]) => publicClusterFields.includes(key))),
    };
  }
  // Hide the content of internal records, which an older leader returns as configs.
  const id = config?.id ?? '';
  return isRecord({ id }) ? { config: { id, spec: { name: id } } } : object;
}
