/** What tasks and profiles know of sources, which turn the messages of a JetStream stream into tasks and messages. */
import type { ActorRole } from './actor-tasks.ts';

/** After this many refused messages in a row, a source stops. */
export const REFUSED_IN_ROW_MAX = 100;

/** A source passes the messages of at most this many failed or diverged recipients. It waits for any further one. */
export const PASSED_RECIPIENTS_MAX = 100;

export interface AnnouncedSource {
  /** Also the type of its task. */
  readonly name: string;
  readonly stream: string;
  readonly refusedType: string;
  readonly code?: SourceCode;
}

export interface SourceCode {
  readonly version: number;
  /** Never empty: `>` stands for all. */
  readonly subjects: readonly string[];
}

export interface AnnouncedDefinition extends SourceCode {
  readonly stream: string;
}

/**
 * Names one item of a message's route. Step keys derive from this text, so it must never change. The time tells apart two messages that
 * get the same sequence, because their stream was replaced or restored in between.
 */
export function routeCause(
  created: string,
  { sequence, time }: { readonly sequence: number; readonly time: number },
  index: number,
): string {
  return `${created} ${sequence} ${time} ${index}`;
}

/** The sequence in a `routeCause`. */
export function sequenceInCause(cause: string): number | undefined {
  const sequence = Number(cause.split(' ')[1]);
  return Number.isSafeInteger(sequence) ? sequence : undefined;
}

/** The stream's time in a `routeCause`. */
export function timeInCause(cause: string): number | undefined {
  const time = Number(cause.split(' ')[2]);
  return Number.isFinite(time) ? time : undefined;
}

/** The name becomes one token of a subject. */
export function isStreamName(name: unknown): boolean {
  return typeof name === 'string' && /^[^\s\p{C}.*>/\\]{1,255}$/u.test(name);
}

interface Spec {
  readonly type: string;
  readonly source?: string;
  readonly parent?: { readonly actor?: ActorRole };
}

/** Whether the task reads a source's stream. The task of a refused message names its source too, but has another type. */
export function isSourceTask({ type, source }: Spec): boolean {
  return source === type;
}

/** Whether the task runs until it is stopped, and so takes neither a slot nor a place in a limit. */
export function isListening(spec: Spec | undefined): boolean {
  return spec !== undefined && (spec.parent?.actor === 'listener' || isSourceTask(spec));
}
