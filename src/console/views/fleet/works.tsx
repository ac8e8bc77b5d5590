/** The left side of the fleet map: one row per task type, with its backlog or throughput. */
import type { Overview } from '../../api/shapes.ts';
import { Squares } from '../../parts/squares.tsx';
import { clock, count, duration, plural } from '../../parts/wording.ts';
import { ledgerNow } from '../../state/live.ts';
import { hrefOf } from '../../state/route.ts';
import { time } from '../../state/shown.ts';
import { pointing } from './rows.ts';

export function Works({ fleet }: { readonly fleet: Overview }) {
  if (fleet.work.length === 0) return <NoWork isPast={fleet.is_past} />;
  return (
    <ol class="works">
      {fleet.work.map((work, row) => (
        <Work key={work.type ?? ''} work={work} row={row} fleet={fleet} />
      ))}
    </ol>
  );
}

function NoWork({ isPast }: { readonly isPast: boolean }) {
  return (
    <p class="works dim">
      {isPast ? (
        'No tasks had been submitted yet.'
      ) : (
        <span>
          No tasks yet.{' '}
          <a class="accent" href={hrefOf({ view: 'tasks', id: 'new' })}>
            New task
          </a>
        </span>
      )}
    </p>
  );
}

type Row = Overview['work'][number];

function Work({ work, row, fleet }: { readonly work: Row; readonly row: number; readonly fleet: Overview }) {
  const { type, types, state, pending, held } = work;
  const lost = fleet.is_past ? lostOf(work, fleet) : 0;
  const isBad = state === 'stuck' || lost > 0 || work.failed > work.completed;
  const why = lost > 0 && state !== 'stuck' ? `${plural(lost, 'attempt')} lost` : whyOf(work);
  const waiting = pending + held;
  const name = type ?? `${count(types)} more types`;
  const filter = { ...(type === null ? {} : { type }), ...(waiting > 0 ? { status: 'open' } : {}) };
  const tone = state === 'stuck' ? 'bad' : state === 'held' && fleet.status.has_leader ? 'accent' : '';
  return (
    <li {...pointing('work', row)}>
      <div>
        <b>
          <a href={hrefOf({ view: 'tasks', filter })}>{name}</a>
        </b>
        <small
          class={isBad ? 'bad' : state === 'flows' && work.failed === 0 ? 'calm' : undefined}
          title={why}
        >
          {why}
        </small>
      </div>
      <div class="pile">
        {waiting > 0 && <Squares filled={waiting} tone={tone} />}
        <small>{figureOf(work, fleet)}</small>
      </div>
    </li>
  );
}

/** Recent failures come before the reason why tasks wait. */
function whyOf({ failed, completed, state, why }: Row): string {
  if (failed === 0 || state === 'stuck') return why;
  const failures = `${count(failed)} of ${count(failed + completed)} failed`;
  return state === 'flows' ? failures : `${failures}; ${why}`;
}

/** Attempts of this type that were lost in the entry shown. */
function lostOf({ type }: Row, { losses }: Overview): number {
  return losses.reduce((sum, loss) => (loss.type === type ? sum + loss.attempts : sum), 0);
}

/** The age of the oldest waiting task, or else the throughput. */
function figureOf(
  { pending, held, oldest_at: oldestAt, per_minute: perMinute }: Row,
  { at }: Overview,
): string {
  if (oldestAt === null || pending + held === 0)
    return perMinute === 0 ? '' : `${count(perMinute)} per minute`;
  if (time.value === 'stale') return `since ${clock(oldestAt, ledgerNow.value)}`;
  const age = duration((time.value === 'past' ? at : ledgerNow.value) - oldestAt, true);
  return pending + held === 1 ? age : `oldest ${age}`;
}
