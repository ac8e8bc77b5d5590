/** The leader's side of `migrate`. It keeps nothing between requests: a task that is up to date is no longer selected. */
import { peekInMemory } from '../../../domain/base/cold-tasks.ts';
import { accepted, type DecisionContext, type Verdict } from '../../../domain/base/decision.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { bytesInEntry } from '../../../domain/base/sizes.ts';
import { decideMigration, migrationOf, refusalOfMigration } from '../../../domain/tasks/decide-migration.ts';
import type { Incoming } from '../../../ports.ts';
import type { AnswerTo, RequestOf } from '../../../wire/operations.ts';
import type { FoundRecipient } from '../../reads/indexes/recipients.ts';
import type { Leader } from '../leader.ts';
import { afterSearch } from './cold-searches.ts';

type Answer = AnswerTo<'migrate'>;

export function migrate(leader: Leader, body: RequestOf<'migrate'>, message: Incoming): void {
  const { requestQueue, queries, state } = leader;
  const { type, limit, cursor = 0, woken } = body;
  if (woken !== undefined) {
    const progress = (): Answer => {
      const { open = [], failed = [] } = Object.groupBy(woken, (id) =>
        migrationOf(peekInMemory(state, id as TaskId)),
      );
      return { woken: open, failed };
    };
    requestQueue.read(message, progress, false);
    return;
  }
  const refusal = refusalOfMigration(state, type);
  if (refusal !== null) requestQueue.reject(message, refusal.problem);
  else if (limit === undefined)
    requestQueue.readCold(message, (): Answer => ({ woken: [], outdated: queries.outdated(type).count() }));
  else
    afterSearch(
      leader,
      message,
      () => queries.outdated(type).first(cursor, limit),
      (found) =>
        requestQueue.decide<Answer>(message, {
          bytes: limit * bytesInEntry.event,
          addresses: () => found.map(({ id }) => ({ id })),
          decide: (context) => decideBatch(context, type, found, limit),
          view: (answer) => answer,
        }),
    );
}

function decideBatch(
  context: DecisionContext,
  type: string,
  found: readonly FoundRecipient[],
  limit: number,
): Verdict<Answer> {
  const verdict = decideMigration(
    context,
    type,
    found.map(({ id }) => id),
  );
  if (verdict.kind === 'refused') return verdict;
  const { woken, passed } = verdict.value;
  const last = passed === found.length && passed < limit ? undefined : found[passed - 1];
  return accepted({ woken, ...(last && { next: last.ordinal + 1 }) });
}
