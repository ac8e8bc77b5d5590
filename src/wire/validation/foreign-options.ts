/** Advice for task options that are written as BullMQ or pg-boss name them. */
import type { OptionName } from '../../domain/tasks/options.ts';
import { camelCase, snakeCase } from '../../lib/snake-case.ts';

/** Our field, and how it differs. */
type Advice = readonly [field: OptionName | 'type' | 'payload', difference?: string];

const inMilliseconds = 'in milliseconds';
const BACKOFF_EXAMPLE = 'like { firstMs: 1000, maxMs: 60000 }: it doubles from firstMs up to maxMs';

const ofTask = new Map<string, Advice>([
  // BullMQ and Bull.
  ['data', ['payload']],
  ['attempts', ['maxRetries', 'which does not count the first attempt']],
  ['jobId', ['idempotencyKey']],
  ['deduplication', ['idempotencyKey']],
  ['timeout', ['runTimeoutMs']],
  ['delay', ['delayMs']],
  // pg-boss.
  ['id', ['idempotencyKey']],
  ['singletonKey', ['idempotencyKey']],
  ['retryLimit', ['maxRetries']],
  ['retryDelay', ['backoff', BACKOFF_EXAMPLE]],
  ['retryDelayMax', ['backoff', BACKOFF_EXAMPLE]],
  ['retryBackoff', ['backoff', BACKOFF_EXAMPLE]],
  ['startAfter', ['runAt', 'for a time, or delayMs for a delay']],
  ...['Seconds', 'Minutes', 'Hours'].map(
    (unit) => [`expireIn${unit}`, ['runTimeoutMs', inMilliseconds]] as const,
  ),
  ...['Seconds', 'Minutes', 'Hours', 'Days'].map(
    (unit) => [`retention${unit}`, ['expiresMs', inMilliseconds]] as const,
  ),
  // Common guesses.
  ['timeoutMs', ['runTimeoutMs']],
  ['maxAttempts', ['maxRetries', 'which does not count the first attempt']],
  ['ttl', ['expiresMs']],
]);

/** Advice for an unknown field of a task or of its `backoff`, or null. `known` is the object's fields, in either spelling. */
export function foreignOptionAdvice(name: string, known: readonly string[]): string | null {
  const isSnakeCase = known.includes('delay_ms') || known.includes('first_ms');
  const spelled = (text: string): string =>
    isSnakeCase ? text.replaceAll(/\b[a-z]+[A-Z]\w*/g, snakeCase) : text;
  if (known.includes(spelled('firstMs')))
    return ['type', 'delay', 'jitter'].includes(name) ? spelled(`write backoff ${BACKOFF_EXAMPLE}`) : null;
  const advice = known.includes(spelled('delayMs')) ? ofTask.get(camelCase(name)) : undefined;
  if (advice === undefined) return null;
  const [field, difference] = advice;
  const ours = field === 'type' && known.includes('task_type') ? 'task_type' : field;
  return spelled(difference === undefined ? `use ${ours}` : `use ${ours}, ${difference}`);
}
