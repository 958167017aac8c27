import { resolve } from 'node:path';
import { allLabels, type Holder, type Label } from '../../proto/model/labels/table.ts';

export const labelReferencePath = resolve(import.meta.dirname, '../../deploy/docs/reference/labels.md');

function rowOf({ key, type, default: value, since, effect, needs, tunes }: Label): string {
  const others = (needs ?? (tunes ? [tunes] : [])).map((other) => `\`${other}\``).join(' or ');
  const text = `${effect}${others && ` Needs ${others}.`}`;
  return `| \`${key}\` | ${type.expected.replaceAll('"', '`')} | ${value ? `\`${value}\`` : ''} | ${since} | ${text} |`;
}

function tableOf(holder: Holder): string {
  const rows = allLabels.filter((one) => one.holder === holder && one.effect !== undefined).map(rowOf);
  return ['| Label | Value | Default | Since | Effect |', '|---|---|---|---|---|', ...rows].join('\n');
}

export function renderLabelReference(): string {
  const internal = allLabels.filter(({ effect }) => effect === undefined);
  return `# Labels

<!-- Generated from proto/model/labels/table.ts by \`npm run docs\`. Do not edit. -->

Labels that begin with \`tallship.\` set what Compose has no key for. Keys are lower case, and keywords in values are case-insensitive.
A boolean is \`true\`, \`yes\`, \`on\` or \`1\`, or \`false\`, \`no\`, \`off\` or \`0\`. A duration has units, as in \`1m30s\`.
"Since" is the [format version](formats.md) that introduced the label.

## Services

Write these under \`labels\` or \`deploy.labels\`, or use \`--label\` or \`--container-label\`. Tallship stores them on the service in either
case, so change them with \`--label-add\` and \`--label-rm\`. The labels of an image have no effect.

${tableOf('service')}

## Volumes

${tableOf('volume')}

## Networks

${tableOf('network')}

## Mistakes

| Mistake | Result |
|---|---|
| An invalid value, a misspelt key, or a label on the wrong kind of object | Refused; a warning on nodes, secrets and configs |
| A label without the one that it needs | Refused; a warning for \`dump-timeout\`, \`interval\` and \`max-age\`, except in \`docker volume create\` |
| Different values under \`labels\` and \`deploy.labels\` | Refused; for a network policy, \`tsctl\` uses \`deploy.labels\` and warns |
| A \`tallship.*\` key that resembles no label | A warning; refused on a volume |
| A mount that the service does not have | A warning |
| A label under \`environment\`, \`annotations\` or \`build.labels\`, or on a standalone container | A warning |
| An unquoted comma between YAML's braces or brackets | A warning; refused for rules and autoscaling |

A mistake that an earlier release has stored does not block scaling, updating or rolling back the service. An invalid value counts as absent.

## Labels that Tallship sets

Do not set or change these: ${internal.map(({ key, holder }) => `\`${key}\` (${holder})`).join(', ')}.
`;
}
