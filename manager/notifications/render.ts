import { oneLine } from '../../proto/base/text/one-line.ts';
import type { Notification } from '../../proto/gen/tallship/v1/Notification.ts';
import type { NotifyTargetSpec } from '../../proto/gen/tallship/v1/NotifyTargetSpec.ts';
import type { Cluster } from '../../proto/model/index.ts';
import { clusterNameLengthMax } from '../../proto/model/health/notify-target.ts';
import { durationText, messageId, timeText } from '../health/index.ts';

export interface WebhookRequest {
  readonly method: 'GET' | 'POST';
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** With this limit on the titles of its effects, a message still fits into ntfy's 4096 bytes. */
const effectsLengthMax = 200;

const json = { 'content-type': 'application/json' };

/** Builds the HTTP request for a notification target. `message` is undefined for a heartbeat. */
export function renderRequest(
  { type, url, token, clusterName }: NotifyTargetSpec,
  cluster: Cluster | undefined,
  message: Notification | undefined,
): WebhookRequest {
  const authorization = token === '' ? {} : { authorization: `Bearer ${token}` };
  if (type === 'heartbeat' || message === undefined) return { method: 'GET', url, headers: authorization };
  const sender = { id: cluster?.id ?? '', name: oneLine(clusterName || nameOf(cluster), clusterNameLengthMax) };
  const { headers, body } = (type === 'slack' ? asSlack : type === 'ntfy' ? asNtfy : asJson)(sender, message);
  return {
    method: 'POST',
    url,
    headers: { ...headers, ...authorization, 'idempotency-key': messageId(message) },
    body,
  };
}

/** The cluster's name in messages. A cluster that is called `default`, as most are, is identified by its ID instead. */
function nameOf(cluster: Cluster | undefined): string {
  const { name = '' } = cluster?.spec ?? {};
  return name === '' || name === 'default' ? `cluster ${cluster?.id.slice(0, 12)}` : name;
}

interface Sender {
  readonly id: string;
  readonly name: string;
}

interface Content {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

function asJson(cluster: Sender, message: Notification): Content {
  const { problemId, event, kind, object, title, cause, command, wait, isRisk, severity, causedBy, effects } = message;
  const times = { startedAt: new Date(message.startedAtMs), time: new Date(message.atMs) };
  const text = { object, title, cause, causedBy, ...(effects.length > 0 && { effects }), command, wait };
  const body = { id: messageId(message), problemId, event, kind, severity, isRisk, cluster, ...text, ...times };
  return { headers: json, body: JSON.stringify(body) };
}

/**
 * Renders a message for Slack and compatible services, with mentions and links disabled. Escaping `<` does that for Slack. Mattermost
 * ignores `mrkdwn` and recognizes bare `@names` and Markdown links, so a zero-width space breaks those up.
 */
function asSlack(cluster: Sender, message: Notification): Content {
  const text = `${headline(cluster, message)}\n${details(message)}`
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replace(/@|\](?=\()/g, '$&\u200b')
    // Cut the text to 2000 characters, because Discord refuses a longer message.
    .slice(0, 2000)
    .toWellFormed();
  return { headers: json, body: JSON.stringify({ text, mrkdwn: false, unfurl_links: false, unfurl_media: false }) };
}

function asNtfy(cluster: Sender, message: Notification): Content {
  const isStart = message.event === 'started';
  const headers = {
    'content-type': 'text/plain; charset=utf-8',
    title: encodeHeader(headline(cluster, message)),
    priority: isStart && message.isRisk !== true ? 'high' : 'default',
    tags: isStart || outcomeOf(message) !== 'Resolved' ? 'warning' : 'white_check_mark',
  };
  return { headers, body: details(message) };
}

/** Encodes a non-ASCII header value as in RFC 2047. ntfy decodes that format, so text that only looks encoded must be encoded too. */
function encodeHeader(text: string): string {
  const isPlain = /^[ -~]*$/.test(text) && !text.includes('=?');
  return isPlain ? text : `=?UTF-8?B?${Buffer.from(text).toString('base64')}?=`;
}

function outcomeOf({ hasWorsened, hasNewCause }: Notification): 'Worse' | 'Changed' | 'Resolved' {
  if (hasWorsened === true) return 'Worse';
  return hasNewCause === true ? 'Changed' : 'Resolved';
}

function headline({ name }: Sender, message: Notification): string {
  const { event, title, isRisk, startedAtMs, atMs } = message;
  const prefix = event === 'ended' ? `${outcomeOf(message)} after ${durationText(atMs - startedAtMs)}: ` : '';
  return `[${name}] ${prefix}${isRisk === true ? 'Risk: ' : ''}${title}`;
}

function details(message: Notification): string {
  const lead = message.wait === undefined ? 'Run' : `Wait: ${message.wait}\nWatch`;
  // The command was derived for the fault. Once that is over it may do harm, as a rollback would.
  const advice = message.event === 'ended' ? '' : `\n${lead}: ${message.command}`;
  const root = message.causedBy === undefined ? '' : `\nCaused by: ${message.causedBy.title}`;
  const titles = oneLine(message.effects.map(({ title }) => title).join('; '), effectsLengthMax);
  const effects = titles && `\nBecause of that: ${titles}`;
  return `${message.cause}${root}${effects}${advice}\n${timeText(message.atMs)}, ID ${messageId(message)}`;
}
