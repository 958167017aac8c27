import { Command } from 'commander';
import { decodeText } from '../../../proto/base/text/decode-text.ts';
import type { CertificateStatus } from '../../../proto/gen/tallship/v1/CertificateStatus.ts';
import type { CertificateSummary } from '../../../proto/gen/tallship/v1/CertificateSummary.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { note, print } from '../../base/io.ts';
import { serviceCall } from '../../client/call-service.ts';
import type { Context } from '../../context.ts';
import { printList, withListFlags, type ListFlags, type Listing } from '../../output/list.ts';
import { listSome } from '../../output/units.ts';
import { forEachArgument } from '../shared/for-each.ts';
import { noteProblems } from '../shared/problems.ts';
import { readData } from '../shared/read-data.ts';

const call = serviceCall('Certificates', 'to keep certificates');

export function certCommand(context: Context): Command {
  return new Command('cert')
    .description("Manage the domains' TLS certificates")
    .addCommand(addCommand(context))
    .addCommand(listCommand(context))
    .addCommand(renewCommand(context))
    .addCommand(removeCommand(context));
}

function minuteOf(atMs: number): string {
  return atMs === 0 ? '' : `${new Date(atMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
}

function errorOf({ error, hookError }: CertificateStatus): string {
  return hookError ? `${error}: ${hookError}` : error;
}

function addCommand(context: Context): Command {
  return new Command('add')
    .description('Add your own certificate, or replace the one with that name')
    .argument('<file>', "PEM file with the certificate and then its issuers', or - for standard input")
    .option('--key <file>', 'PEM file with the private key, or - for standard input (default: the same file)')
    .option('--name <name>', "name of the certificate (default: the certificate's first domain)")
    .action(async (file: string, flags: { key?: string; name?: string }) => {
      const { io } = context;
      const { key: keyFile = file, name = '' } = flags;
      // Reject PEM text given in place of a file name, because the error for a missing file would print the private key.
      if (/-----BEGIN/.test(file + keyFile)) throw new AppError('invalid', 'give the name of a file, not its content');
      const chain = decodeText(await readData(io, file));
      const key = keyFile === file ? chain : decodeText(await readData(io, keyFile));
      if (flags.key === undefined && chain.includes('BEGIN CERTIFICATE') && !chain.includes('PRIVATE KEY'))
        throw new AppError('invalid', `${file} has no private key; name its file with --key`);
      const added = await call(context, (api, options) => api.addCertificate({ name, chain, key }, options));
      const { names, domains } = added.certificate;
      for (const warning of added.warnings) note(io, `warning: ${warning}`);
      print(io, added.certificate.name);
      if (domains.length > 0) note(io, `It is served for ${listSome(domains, 5)}.`);
      else note(io, `It covers ${listSome(names, 5)}, and is not served for any domain yet.`);
    });
}

const listing: Listing<CertificateSummary> = {
  id: ({ name }) => name,
  columns: [
    { title: 'NAME', value: ({ name }) => name },
    { title: 'SOURCE', value: ({ status }) => status.source },
    { title: 'STATE', value: ({ status }) => status.state },
    { title: 'DOMAINS', value: ({ domains }, full) => listSome(domains, full ? Infinity : 2) || 'unused' },
    { title: 'COVERS', value: ({ names }) => names.join(', '), wide: true },
    { title: 'ISSUER', value: ({ status }) => status.issuer, wide: true },
    { title: 'EXPIRES', value: ({ status }) => minuteOf(status.expiresAtMs) },
    { title: 'NEXT ATTEMPT', value: ({ status }) => minuteOf(status.nextAttemptAtMs), spare: 1 },
    { title: 'ERROR', value: ({ status }) => errorOf(status), detail: true },
  ],
};

function listCommand(context: Context): Command {
  const command = new Command('ls').alias('list').description('List certificates, and the domains that wait for one');
  return withListFlags(command).action(async (flags: ListFlags) => {
    const { certificates } = await call(context, (api, options) => api.listCertificates({}, options));
    await printList(context.io, listing, certificates, flags);
    await noteProblems(context, flags, ({ kind }) => kind.startsWith('certificate-'));
  });
}

function renewCommand(context: Context): Command {
  return new Command('renew')
    .description('Try now to get a certificate that is missing or due, and wait for the outcome')
    .argument('<domain...>')
    .option('-f, --force', 'also replace a certificate that is not due')
    .action((domains: string[], { force = false }: { force?: boolean }) =>
      forEachArgument(context.io, domains, async (domain) => {
        const status = await call(context, (api, options) => api.renewCertificate({ domain, force }, options));
        if (status.error !== '' || status.source === '') {
          const cause = errorOf(status) || 'it is no longer routed';
          throw new AppError('failedPrecondition', `cannot get a certificate for ${domain}: ${cause}`);
        }
        print(context.io, `${domain}: valid until ${minuteOf(status.expiresAtMs)}`);
      }),
    );
}

function removeCommand(context: Context): Command {
  return new Command('rm')
    .alias('remove')
    .description('Remove certificates and their keys')
    .argument('<name...>')
    .option('-f, --force', 'remove a certificate even if a domain has no other')
    .action((names: string[], { force = false }: { force?: boolean }) =>
      forEachArgument(context.io, names, async (name) => {
        await call(context, (api, options) => api.removeCertificate({ name, force }, options));
        print(context.io, name);
      }),
    );
}
