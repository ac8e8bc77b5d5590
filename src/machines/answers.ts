/** Lets a machine answer the request whose event it is taking. */
import type { AnyStateMachine } from 'xstate';
import type { GivenAnswer } from '../domain/answers/answers-model.ts';
import { storedRejection } from '../values/errors/stored-error.ts';
import { asSent } from '../values/standard-schema.ts';
import { addEffect } from './action-effects.ts';
import type { StepEffect } from './effects.ts';
import { unsupported } from './unsupported.ts';

/**
 * An action for `setup({ actions: { reply } })`. Its `params` become the `answer` of the `request` that has sent the current event. Only
 * the first reply counts. The action does nothing if the event is not a request, or in a live XState actor. Throws `INVALID` if the value
 * cannot be sent.
 */
export function reply(_: unknown, value: object | string | number | boolean | null): void {
  addEffect({ kind: 'answer', answer: { value: asSent(value, 'answer') } });
}

/** Like `reply`, but the `request` throws the error in `params`. The transition takes place all the same. */
export function reject(_: unknown, error: Error): void {
  addEffect({ kind: 'answer', answer: { value: storedRejection(error, true), isError: true } });
}

/** Only for such a machine does a client ask for an answer, so the requests to any other cost nothing more and need no newer format. */
export function givesAnswers({ implementations }: AnyStateMachine): boolean {
  return Object.values<unknown>(implementations.actions).some((each) => each === reply || each === reject);
}

/** The answer among the effects of the message with this number, if any. */
export function answerAmong(
  effects: readonly StepEffect[],
  number: number,
  isDeclared: boolean,
): GivenAnswer<unknown> | undefined {
  const first = effects.find((each) => each.kind === 'answer');
  if (first === undefined) return undefined;
  if (isDeclared) return { number, ...first.answer };
  throw unsupported(
    "an action replies, for which no caller waits: list reply or reject in setup({ actions }) of the instance's own machine",
  );
}
