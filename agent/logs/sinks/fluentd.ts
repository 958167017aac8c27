import type { LogTarget } from '../types.ts';
import { openConnection, parseAddress } from './address.ts';
import { encodeMap, encodeMessage, encodeText, encodeTime } from './message-pack.ts';
import { extraFields, renderTag } from './sink.ts';
import type { LogSink } from './sink.ts';

/** Fluentd's forward protocol: `[tag, time, record]` in MessagePack. */
export function fluentdSink(target: LogTarget): LogSink {
  const text = target.options['fluentd-address'] ?? 'tcp://127.0.0.1:24224';
  const address = parseAddress(text.includes('://') ? text : `tcp://${text}`, ['tcp', 'unix'], 24224);
  const connection = openConnection(address);
  const tag = encodeText(renderTag(target));
  const precise = target.options['fluentd-sub-second-precision'] === 'true';
  const fixed = { container_id: target.id, container_name: `/${target.name}`, ...extraFields(target) };
  return {
    async send({ stream, data, time }) {
      const record = encodeMap({ ...fixed, source: stream, log: data.toString('utf8') });
      await connection.write(encodeMessage([tag, encodeTime(time, precise), record]));
    },
    close: async () => connection.close(),
  };
}
