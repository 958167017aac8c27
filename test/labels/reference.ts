import { resolve } from 'node:path';
import { allLabels, label, type Holder, type Label } from '../../proto/model/labels/table.ts';

export const labelReferencePath = resolve(import.meta.dirname, '../../deploy/docs/reference/labels.md');

/** The defaults that depend on more than the label itself. */
const conditionalDefaults = new Map<Label, string>([
  [label.behavior, '`compose` with `tsctl stack deploy`, or else `swarm`'],
  [label.interval, '`30s`, or [less](replication.md#intervals) with automatic failover'],
]);

function rowOf(one: Label): string {
  const { key, type, default: value, effect, needs, tunes } = one;
  // The text above the table says which labels need the domain label.
  const needed = (needs ?? (tunes ? [tunes] : [])).filter((other) => other !== label.domain.key);
  const others = needed.map((other) => `\`${other}\``).join(' or ');
  const text = `${effect}${others && ` This label needs ${others}.`}`;
  const fallback = conditionalDefaults.get(one) ?? (value ? `\`${value}\`` : '');
  return `| \`${key}\` | ${type.expected.replaceAll('"', '`')} | ${fallback} | ${text} |`;
}

function tableOf(holder: Holder): string {
  const rows = allLabels.filter((one) => one.holder === holder && one.effect !== undefined).map(rowOf);
  return ['| Label | Value | Default | Effect |', '|---|---|---|---|', ...rows].join('\n');
}

export function renderLabelReference(): string {
  return `# Labels

<!-- Generated from proto/model/labels/table.ts by \`npm run docs\`. Do not edit. -->

Labels that begin with \`tallship.\` turn on features for which Compose has no key. This example serves a service at a domain, and keeps two copies of a volume:

\`\`\`yaml
services:
  web:
    build: .
    volumes: ['uploads:/app/uploads']
    labels:
      tallship.domain: shop.example.org
      tallship.domain.port: '8000'
volumes:
  uploads:
    labels:
      tallship.copies: '2'
\`\`\`

Write a label's name in lower case. Keywords in a label's value can be in any case. A duration needs units, as in \`1m30s\`.
In place of \`true\` you can write \`yes\`, \`on\` or \`1\`, and in place of \`false\` you can write \`no\`, \`off\` or \`0\`.

## Services

In a Compose file, write a service's labels under \`labels\` or under \`deploy.labels\`; both have the same effect. Labels in an image have no effect.
Without a Compose file, use \`tsctl service create --label\`, and change the labels with \`tsctl service update --label-add\` and \`--label-rm\`.

Every \`tallship.domain.*\` label needs \`tallship.domain\`. A list with \`ROUTE=VALUE\` gives [each route its own value](ingress.md#options-for-one-route).

${tableOf('service')}

## Volumes

${tableOf('volume')}

## Networks

${tableOf('network')}

## Mistakes

A deploy refuses an invalid value, a label on the wrong kind of object, and a name that is close to a known one, such as \`tallship.domian\`.
**A name that is close to none, such as \`tallship.team\`, causes only a warning**, because it may be your own label; only on a volume is it refused. A label that you put under \`environment\` by mistake has no effect, and also causes only a warning.

\`inspect\` commands also show \`tallship.\` labels that this page does not list. Tallship sets those for its own use, so do not set or change them.
`;
}
