import { closestWord } from '../../proto/base/text/closest-word.ts';
import { domainLabel } from '../../proto/model/routes/domain-labels.ts';
import { allowFromLabel, allowToLabel } from '../../proto/model/network/policy-labels.ts';
import { scheduleLabel } from '../../proto/model/services/service-options.ts';
import { schemaKeys, validate, type SchemaError } from '../schema/validate.ts';
import { limits } from './limits.ts';
import { sections } from './normalize.ts';
import { dataOf, type SourcePosition, type Report, type Table, type Tree } from './tree.ts';
import { volumeTemplateAdvice } from './volume-template.ts';

/** Reports what the Compose Specification's schema does not allow. Returns whether the file is valid. */
export function checkSchema(file: Table, report: Report): boolean {
  let isValid = true;
  for (const part of partsOf(file)) {
    const errors = validate(part).filter(({ keyword }) => keyword !== 'anyOf');
    isValid &&= errors.length === 0;
    reportErrors(file, errors.slice(0, limits.problems * 10), report);
  }
  return isValid;
}

/**
 * Splits the file into one document per definition, to be validated separately. The validator's time is quadratic in the number of errors
 * it collects.
 */
function* partsOf(file: Table): Generator<unknown> {
  for (const [key, { value }] of file.entries) {
    if (key.startsWith('x-')) continue;
    if (value.kind !== 'table' || !sections.includes(key)) yield { [key]: dataOf(value) };
    else for (const [name, entry] of value.entries) yield { [key]: { [name]: dataOf(entry.value) } };
  }
}

function reportErrors(file: Table, errors: readonly SchemaError[], report: Report): void {
  const seen = new Set<string>();
  for (const group of groupsOf(errors)) {
    const [first] = group;
    if (first === undefined) continue;
    const path = pathOf(first.instancePath);
    const message = messageOf(group, path);
    const at = positionOf(file, first.keyword === 'additionalProperties' ? [...path, unknownKey(first)] : path);
    const key = `${at.file}:${at.line}:${at.column}`;
    if (!seen.has(key)) report(at, path.length === 0 ? message : `${path.join('.')}: ${message}`);
    seen.add(key);
  }
}

/**
 * Groups the validator's errors so that each mistake is reported once. For a value with several allowed forms, the validator reports an
 * error for each form. A type error is dropped if there is another kind of error at that value, or any error below it, because that error
 * comes from the intended form.
 */
function groupsOf(errors: readonly SchemaError[]): SchemaError[][] {
  const isBelow = (inner: string, outer: string): boolean => inner.startsWith(`${outer}/`);
  const meant = errors.filter(
    (error) =>
      error.keyword !== 'type' ||
      !errors.some(
        (other) =>
          isBelow(other.instancePath, error.instancePath) ||
          (other.instancePath === error.instancePath && other.keyword !== 'type'),
      ),
  );
  const groups = Map.groupBy(meant, (error) =>
    error.keyword === 'type' ? error.instancePath : `${error.instancePath} ${JSON.stringify(error.params)}`,
  );
  return [...groups.values()];
}

/** Splits a JSON Pointer such as `/services/web/ports/0` into its unescaped parts. */
function pathOf(pointer: string): string[] {
  return pointer
    .split('/')
    .slice(1)
    .map((part) => part.replaceAll('~1', '/').replaceAll('~0', '~'));
}

function unknownKey({ params }: SchemaError): string {
  return String(params['additionalProperty']);
}

const typeNames: Readonly<Record<string, string>> = {
  object: 'a mapping',
  array: 'a list',
  string: 'a string',
  integer: 'an integer',
  number: 'a number',
  boolean: 'true or false',
  null: 'null',
};

function messageOf(group: readonly SchemaError[], path: readonly string[]): string {
  const [error] = group;
  const { keyword = '', params = {} } = error ?? {};
  switch (keyword) {
    case 'additionalProperties':
      return unknownKeyMessage(String(params['additionalProperty']), path);
    case 'type': {
      const types = [...new Set(group.flatMap((one) => one.params['type'] as string | string[]))];
      if (path.at(-1) === domainLabel) return 'must be a string; separate several domains with commas';
      if ([allowFromLabel, allowToLabel].includes(path.at(-1) ?? ''))
        return 'must be a string; separate several rules with commas';
      return `must be ${types.map((type) => typeNames[type] ?? type).join(' or ')}`;
    }
    case 'required':
      return `'${String(params['missingProperty'])}' is required`;
    case 'enum':
      return `must be one of ${(params['allowedValues'] as unknown[]).join(', ')}`;
    case 'minimum':
    case 'maximum':
      return `must be ${keyword === 'minimum' ? 'at least' : 'at most'} ${String(params['limit'])}`;
    case 'pattern':
      return 'invalid characters or format';
    default:
      return `invalid value (${keyword})`;
  }
}

function unknownKeyMessage(key: string, path: readonly string[]): string {
  if (path.join() === 'volumes' && key.includes('{{')) return `invalid name '${key}': ${volumeTemplateAdvice(key)}`;
  if (path.length === 0 && key === 'jobs')
    return `'jobs' is not supported; move each job to 'services' with deploy.mode: replicated-job, and give a scheduled one the label ${scheduleLabel}`;
  const siblings = siblingsOf(path);
  const close = closestWord(
    key,
    path.at(-1) === 'limits' ? [...siblings, 'x-bandwidth-in', 'x-bandwidth-out'] : siblings,
  );
  if (close !== undefined) return `unknown key '${key}'; did you mean '${close}'?`;
  const [section] = path;
  if (siblings.length === 0 && section !== undefined) return `invalid name '${key}'`;
  return `unknown key '${key}'`;
}

/** The keys that the schema allows at this path. In `schemaKeys`, `*` stands for a user-chosen name. */
function siblingsOf(path: readonly string[]): string[] {
  const pattern = path.map((part, index) => (index === 1 ? '*' : part)).filter((part) => !/^\d+$/.test(part));
  const front = pattern.length === 0 ? '' : `${pattern.join('.')}.`;
  return schemaKeys
    .filter((key) => key.startsWith(front) && !key.slice(front.length).includes('.'))
    .map((key) => key.slice(front.length))
    .filter((key) => key !== '*');
}

/** The position of the last part of a path that exists in the file. */
function positionOf(file: Tree, path: readonly string[]): SourcePosition {
  let tree = file;
  let at = file.at;
  for (const part of path) {
    if (tree.kind === 'table') {
      const entry = tree.entries.get(part);
      if (entry === undefined) return at;
      at = entry.at;
      tree = entry.value;
    } else if (tree.kind === 'list') {
      const item = tree.items[Number(part)];
      if (item === undefined) return at;
      at = item.at;
      tree = item;
    }
  }
  return at;
}
