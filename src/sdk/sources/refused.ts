/** Keeps a refused message in a failed task `TYPE:refused`, and routes it again when that is retried. The stream may have lost it by then. */
import { isUtf8 } from 'node:buffer';
import { rejectionBounds } from '../../domain/base/ended-calls.ts';
import { given } from '../../domain/base/fields.ts';
import { firstCharacters } from '../../lib/cut-text.ts';
import type { StreamMessage } from '../../ports.ts';
import { taskErrorOf } from '../../runtime/agent/attempts/task-error.ts';
import { DoNotRetry } from '../../values/errors/do-not-retry.ts';
import { effectsOf, type Effects } from './route.ts';
import type { SourceDefinition, SourceHost } from './types.ts';

/** The task's payload. */
interface KeptMessage extends Pick<StreamMessage, 'subject' | 'sequence' | 'time'> {
  readonly stream: string;
  readonly created: string;
  /** Pairs, since a payload cannot have every key. */
  readonly headers: readonly (readonly [string, string])[];
  readonly data: string;
  readonly encoding: 'utf8' | 'base64';
}

export function refusalOf(
  { stream, refusedType }: SourceDefinition,
  created: string,
  message: StreamMessage,
  thrown: unknown,
): Effects {
  const { subject, sequence, time } = message;
  const encoding = isUtf8(message.data) ? 'utf8' : 'base64';
  const data = Buffer.from(message.data).toString(encoding);
  const payload: KeptMessage = {
    subject,
    sequence,
    data,
    encoding,
    headers: Object.entries(message.headers),
    time,
    stream,
    created,
  };
  const error = taskErrorOf(thrown);
  const cut = (text: string | undefined, length: number): string | undefined =>
    text && firstCharacters(text, length);
  const refusal = {
    message:
      firstCharacters(error.message, rejectionBounds.message) || 'route threw an error without a message',
    ...given({
      name: cut(error.name, rejectionBounds.word),
      code: cut(error.code, rejectionBounds.word),
      stack: cut(error.stack, rejectionBounds.stack),
    }),
  };
  // The leader logs the target if it drops the task, whose payload may have left memory by then.
  const target = String(sequence);
  return { starts: [{ key: target, task: { type: refusedType, target, payload }, refusal }], sends: [] };
}

/** The effects are stored with the task's result, and so once. */
export async function routeAgain(
  definition: SourceDefinition,
  host: SourceHost,
  payload: unknown,
): Promise<Effects> {
  const kept = payload as KeptMessage;
  const message = {
    ...kept,
    headers: Object.fromEntries(kept.headers),
    data: Buffer.from(kept.data, kept.encoding),
  };
  try {
    return await effectsOf(definition, host, kept.created, message);
  } catch (thrown) {
    // `route` is pure, so another attempt would fail in the same way.
    const { message: text, name, code, stack } = taskErrorOf(thrown);
    throw Object.assign(new DoNotRetry(text), given({ name, code, stack }));
  }
}
