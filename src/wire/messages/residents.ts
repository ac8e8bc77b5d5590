/**
 * The short form of a resident instance's assignment. The leader sends only its new messages and what identifies the attempt, as flat rows
 * that encode into columns. The agent puts the whole assignment together again, so everything after that is as for any other attempt.
 */
import { present } from '../../lib/assert.ts';
import type { Assignment, Resumption, WorkMessage } from './work.ts';

type Messages = NonNullable<WorkMessage['messages']>;

/** The fields that are the same in two consecutive attempts of a resident, as `isResidentAfter` defines one. */
export type KeptAssignment = Omit<Assignment, keyof typeof dropped>;

/** The fields that a resumption replaces, and those that say how the payload came. */
const dropped = {
  durable: undefined,
  instance: undefined,
  deliveredUntil: undefined,
  charts: undefined,
  isStarted: undefined,
  largePayload: undefined,
  isPayloadOmitted: undefined,
} as const;

/** `assignment` must have its whole payload. */
export function keptOf(assignment: Assignment): KeptAssignment {
  return Object.assign({}, assignment, dropped);
}

/** The message as it is sent. Each of the `residents` must have `durable.cached`, and all of its messages. */
export function withResumptions(work: WorkMessage, residents: ReadonlySet<Assignment>): WorkMessage {
  if (residents.size === 0) return work;
  const assign: Assignment[] = [];
  const resume: Resumption[] = [];
  const messages: Messages = [];
  for (const assignment of work.assign) {
    if (residents.has(assignment)) {
      resume.push(resumptionOf(assignment));
      for (const message of assignment.durable?.messages ?? []) messages.push(message);
    } else assign.push(assignment);
  }
  return Object.assign({ resume, messages }, work, { assign });
}

function resumptionOf(assignment: Assignment): Resumption {
  const { id, attempt, fencingToken, attemptToken, charts = [], instance } = assignment;
  const { at, shown = 0, messages, open, cached } = present(assignment.durable, 'state of instance ', id);
  const resumption: Resumption = {
    id,
    attempt,
    fencingToken,
    attemptToken,
    previousToken: present(cached, 'previous attempt of instance ', id).attemptToken,
    at,
    shown,
    messages: messages.length,
    charts: charts.join(' '),
    isStarted: assignment.isStarted === true,
  };
  if (open.length > 0) resumption.open = open;
  if (instance !== undefined) resumption.instance = instance;
  if (assignment.deliveredUntil !== undefined) resumption.deliveredUntil = assignment.deliveredUntil;
  return resumption;
}

/** The inverse of `withResumptions`. `keptFor` returns the assignment of the attempt before the given one, if the agent still has it. */
export function withoutResumptions(
  work: WorkMessage,
  keptFor: (resumption: Resumption) => KeptAssignment | undefined,
): { readonly assign: readonly Assignment[]; readonly evicted: string[] } {
  const { resume, messages = [] } = work;
  const evicted: string[] = [];
  if (resume === undefined) return { assign: work.assign, evicted };
  const assign = [...work.assign];
  let next = 0;
  for (const resumption of resume) {
    const own = messages.slice(next, next + resumption.messages);
    next += resumption.messages;
    const kept = keptFor(resumption);
    if (kept === undefined) evicted.push(resumption.id);
    else assign.push(resumed(kept, resumption, own, work.at ?? resumption.at));
  }
  return { assign, evicted };
}

function resumed(kept: KeptAssignment, resumption: Resumption, messages: Messages, now: number): Assignment {
  const {
    attempt,
    fencingToken,
    attemptToken,
    previousToken,
    at,
    shown,
    open = [],
    isStarted,
    instance,
  } = resumption;
  const cached = { attempt: attempt - 1, attemptToken: previousToken, isSuspended: true, count: 1 };
  const durable = { at, now, shown, saved: [], messages, open, cached };
  const charts = resumption.charts.split(' ');
  const assignment: Assignment = Object.assign({}, kept, {
    attempt,
    fencingToken,
    attemptToken,
    charts,
    isStarted,
    durable,
  });
  if (instance !== undefined) assignment.instance = instance;
  if (resumption.deliveredUntil !== undefined) assignment.deliveredUntil = resumption.deliveredUntil;
  return assignment;
}
