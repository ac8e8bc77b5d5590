/** Answers a client that asks for the outcomes of tasks, at once or when one of them ends. */
import { ConclaveError, errorKinds, errorOf, problemOf, type Problem } from '../../../domain/base/errors.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { isEnded, type Task } from '../../../domain/base/state.ts';
import { endStatuses, isOneOf } from '../../../domain/base/statuses.ts';
import { bytesToRead } from '../../../domain/base/stored-value.ts';
import { wasDropped } from '../../../domain/tasks/missing-task.ts';
import { latestOf } from '../../../domain/workflows/chains.ts';
import type { Incoming } from '../../../ports.ts';
import type { RequestOf } from '../../../wire/operations.ts';
import type { OutcomeView } from '../../../wire/views/views.ts';
import { answerFormat } from '../../messaging/respond.ts';
import { outcomeView } from '../../reads/views/views.ts';
import type { Leader } from '../leader.ts';
import { fittingOutcomes, isWhole } from '../requests/fitting.ts';
import { withResult } from '../waits/outcome-waits.ts';
import type { KeptTasks } from '../../values/kept-tasks.ts';

interface Asked {
  readonly id: TaskId;
  /** A problem if the archive cannot tell now. */
  readonly task: Task | Problem | undefined;
}

/** With `waitMs`, waits up to that long for one of the tasks to end. Without it, returns their current status. */
export function outcomes(leader: Leader, body: RequestOf<'outcomes'>, message: Incoming): void {
  const ids = body.ids as TaskId[];
  const { waitMs = null } = body;
  const { cold } = leader.queries;
  if (waitMs !== null) leader.retention.awaited.add(message, ids, waitMs);
  cold.complete(
    () => cold.kept.together(ids, (id): Asked => ({ id, task: latestOrProblem(cold.kept, id) })),
    (found) => {
      if (leader.phase === 'over') return;
      if ('value' in found) answer(leader, found.value, waitMs, message);
      else leader.requestQueue.refuse(message, found.problem);
    },
  );
}

function latestOrProblem(kept: KeptTasks, id: TaskId): Asked['task'] {
  try {
    return kept.latest(id);
  } catch (error) {
    if (!(error instanceof ConclaveError)) throw error;
    return problemOf(error);
  }
}

function answer(leader: Leader, asked: readonly Asked[], waitMs: number | null, message: Incoming): void {
  const { state, waits, requestQueue, retention, queries } = leader;
  const ids = asked.map(({ id }) => id);
  // Reporting a task as unknown requires a consistent read, which confirms that this leader still leads.
  const areAllShown = waitMs === null || asked.some(({ task }) => task === undefined);
  const shown = areAllShown
    ? asked
    : asked.filter(({ task }) => task !== undefined && ('code' in task || isEnded(task)));
  if (waitMs !== null && shown.length === 0 && ids.length > 0) {
    waits.longPolls.forOutcomes(message, [...new Set(ids)], waitMs);
    return;
  }
  const format = answerFormat(message);
  const reply = (views: readonly (OutcomeView | null)[]): object => {
    const sent = fittingOutcomes(views, requestQueue.limitFor(message), format);
    const ended = views
      .slice(0, sent.length)
      .flatMap((view, i) =>
        view !== null && isOneOf(endStatuses, view.status) && isWhole(sent[i]) ? (view.id as TaskId) : [],
      );
    leader.committer.afterCommit(() => retention.awaited.delivered(message, ended));
    if (!sent.includes(null)) return { outcomes: sent };
    return { outcomes: sent, dropped: ids.filter((id, i) => sent[i] === null && wasDropped(state, id)) };
  };
  const look = (): (OutcomeView | null)[] => {
    const views: (OutcomeView | null)[] = [];
    let unreadable: Problem | null = null;
    let capacity = requestQueue.limitFor(message).answerBytesMax;
    for (const { id, task } of shown) {
      // The task may have continued while a result was being read.
      const latest = task === undefined ? undefined : (latestOf(state, id) ?? task);
      const whole = latest === undefined || 'code' in latest ? latest : withResult(queries.cold, latest);
      if (whole !== undefined && 'code' in whole) {
        if (latest !== undefined && !('code' in latest) && !errorKinds[whole.code].isRetryable) {
          views.push({ ...outcomeWithoutResult(latest, whole), id });
          continue;
        }
        // A long poll may leave out a task whose result cannot be read now, so that the client still gets the other outcomes.
        if (areAllShown) throw errorOf(whole);
        unreadable = whole;
        continue;
      }
      views.push(whole === undefined ? null : Object.assign(outcomeView(whole, format), { id }));
      if (latest !== undefined && 'result' in latest) capacity -= bytesToRead(latest.result);
      if (capacity < 0) break;
    }
    if (unreadable !== null && views.length === 0) throw errorOf(unreadable);
    return views;
  };
  queries.cold.complete(look, (outcome) => {
    if ('value' in outcome) requestQueue.read(message, () => reply(outcome.value), areAllShown);
    else requestQueue.refuse(message, outcome.problem);
  });
}

/** The task keeps its status, and `error` says why its result is lost. A refusal would keep the client from the other outcomes. */
function outcomeWithoutResult(task: Task, { code, message }: Problem): OutcomeView {
  const { result: _, resultPreview: __, ...outcome } = outcomeView(task, 'json');
  return { ...outcome, error: { code, message } };
}
