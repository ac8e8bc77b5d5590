/**
 * Which of its unread calls an actor's attempt is sent. An attempt ends with its first call that has steps, so sending each attempt the
 * whole mailbox would make a backlog cost its square. Calls without steps share one write, so a small fixed number would slow them down.
 *
 * An attempt therefore gets every call until one leaves calls behind, and from then on twice as many as the attempt before it took. The
 * window is part of the state, so that the pages of an assignment stay the same under a new leader. Agents know nothing of it:
 * `wakingMessage` wakes the actor for the calls that were held back.
 */
import { introducedIn } from '../../migrations/old-formats.ts';
import type { FleetState, Task } from '../base/state.ts';
import { hasActorState } from '../base/task-kind.ts';
import type { CallWindow, WorkflowState } from './workflow-state.ts';

/** One more than an attempt with steps takes. An attempt that takes both doubles the window. */
const CALLS_MIN = 2;

/** Call when the task is assigned, while `shown` is still that of the previous attempt. */
export function moveCallWindow({ format }: FleetState, task: Task, durable: WorkflowState): void {
  const hasLeftCalls =
    format >= introducedIn.callWindows &&
    hasActorState(task) &&
    firstCalls(durable, 1, durable.shown).calls > 0;
  if (hasLeftCalls) durable.window = nextWindow(durable);
  else if (durable.window !== undefined) durable.window = undefined;
}

/** The number of the last call that the latest attempt is sent. One that resumes a call takes no other. */
export function lastCallSent({ window, call, shown }: WorkflowState): number {
  return window === undefined ? shown : (call ?? window.upTo);
}

function nextWindow(durable: WorkflowState): CallWindow {
  const { window, call } = durable;
  if (window === undefined) return firstCalls(durable, Infinity);
  // However often a call waits, that says nothing about the calls behind it.
  if (call !== undefined) return window;
  const taken = window.calls - firstCalls(durable, Infinity, window.upTo).calls;
  return firstCalls(durable, Math.max(CALLS_MIN, 2 * taken));
}

function firstCalls({ mailbox }: WorkflowState, callsMax: number, numberMax = Infinity): CallWindow {
  let calls = 0;
  let upTo = 0;
  for (const { kind, number } of mailbox.values()) {
    if (calls === callsMax || number > numberMax) break;
    if (kind !== 'sent') continue;
    calls += 1;
    upTo = number;
  }
  return { calls, upTo };
}
