/**
 * Notices a stream that has ended before its answer. When a proxy closes a stream cleanly, most providers report no error, and only the
 * finish reason is missing. Some providers never give one, so a second such stream is accepted from a model that is not known to do so.
 */
import type { Generation } from './generation.ts';
import { valueAt, type Part } from './sdk.ts';

/** `unknown` is of version 2 of the provider specification, whose reasons are plain strings. */
const VAGUE_REASONS: readonly unknown[] = [undefined, 'other', 'unknown'];

/** The models that have given this process a finish reason. They count by name, since a handler may make its model anew for each call. */
const modelsWithReasons = new Set<string>();

/** Judges the tries of one model call. */
export class WholeAnswers {
  readonly #generation: Generation;
  readonly #model: string;
  #doubted: Error | undefined;

  constructor(generation: Generation, model: object) {
    this.#generation = generation;
    this.#model = JSON.stringify([Reflect.get(model, 'provider'), Reflect.get(model, 'modelId')]);
  }

  /** Call with all parts of a stream, inside its try. Throws an error that is worth a retry. */
  check(parts: readonly Part[]): void {
    const { options, work, round } = this.#generation;
    const ending = endingOf(reasonIn(parts));
    if (options.wholeAnswers === false || ending === 'reason') return;
    const problem = `the stream of ${round} has ended without a finish reason`;
    const mayBeWhole =
      ending === 'none' && options.wholeAnswers !== true && !modelsWithReasons.has(this.#model);
    if (mayBeWhole && this.#doubted !== undefined) {
      work.journal.warnOnce(
        'wholeAnswers',
        `${problem} twice, and is accepted, since its model has never given one; if this provider ends whole answers so, pass { wholeAnswers: false } to durable, which saves the second try`,
      );
      return;
    }
    const error = new Error(`${problem}, so its answer may be cut off`);
    if (mayBeWhole) this.#doubted = error;
    throw Object.assign(error, { name: 'IncompleteAnswerError', isRetryable: true });
  }

  /** Whether only a second try can tell what this error means. That try uses no retry, so a call without retries gets it too. */
  needsSecondTry(error: unknown): boolean {
    return error !== undefined && error === this.#doubted;
  }

  /** Call with each saved answer, also on replay. */
  note(parts: readonly Part[] | undefined, finishReason: unknown): void {
    if (endingOf(parts === undefined ? finishReason : reasonIn(parts)) === 'reason')
      modelsWithReasons.add(this.#model);
  }
}

function reasonIn(parts: readonly Part[]): unknown {
  return parts.findLast(({ type }) => type === 'finish')?.['finishReason'];
}

function endingOf(reason: unknown): 'reason' | 'interrupted' | 'none' {
  const unified = valueAt(reason, ['unified']) ?? reason;
  if (unified === 'interrupted') return 'interrupted';
  const hasRawReason = (valueAt(reason, ['raw']) ?? '') !== '';
  return VAGUE_REASONS.includes(unified) && !hasRawReason ? 'none' : 'reason';
}
