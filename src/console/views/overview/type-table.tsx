/** The table of types: where their open tasks are now, and how many tasks or calls ended in a recent period. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { Icon } from '../../parts/icon.tsx';
import { Nothing } from '../../parts/nothing.tsx';
import { PauseButton } from '../../parts/pausing.tsx';
import { clock, count, duration, plural } from '../../parts/wording.ts';
import { hrefOf } from '../../state/route.ts';
import { overview, shownAt } from '../../state/shown.ts';
import { STAY_HINT } from '../tasks/standing.ts';
import { placesOf, type TypeRow } from './places.ts';
import { isTroubled, periods, type TypeRows } from './type-rows.ts';

interface Props extends TypeRows {
  /** All rows are of actors, and a list follows. So the table is shorter, and has only the columns that actors fill. */
  readonly isOfActors?: boolean;
}

/** The rows before "Show more". */
const SHOWN = { types: 12, actors: 4 };

export function TypeTable(props: Props) {
  const { isOfActors = false, rows, problem, unlisted, countedSince, periodMs, onPeriod } = props;
  const [isWhole, setWhole] = useState(false);
  if (rows === null) return <Nothing class="remark" isKnown={false} problem={problem} />;
  if (rows.length === 0) return <NoTypes />;
  // The given order decides which types are shown. They are listed by name, so that rows keep their place.
  const listed = rows
    .slice(0, isWhole ? undefined : SHOWN[isOfActors ? 'actors' : 'types'])
    .sort((a, b) => Number(isTroubled(b)) - Number(isTroubled(a)) || a.type.localeCompare(b.type));
  const total = rows.length + unlisted;
  return (
    <section class="types" aria-labelledby="types">
      <header>
        <h2 id="types">{isOfActors ? 'Actor types' : 'Types'}</h2>
        {countedSince !== null && <p class="dim">Counted since {clock(countedSince, shownAt.value)}</p>}
        <select
          class="button choice"
          aria-label="Period"
          value={periodMs}
          onChange={({ currentTarget }) => onPeriod(Number(currentTarget.value))}
        >
          {periods.map(({ name, ms }) => (
            <option key={ms} value={ms}>
              {name}
            </option>
          ))}
        </select>
      </header>
      <table class="table">
        <thead>
          <tr>
            <th>Type</th>
            <th class="num">Open</th>
            <th class="where">Where they are</th>
            {(isOfActors ? ['Calls', 'Rejected'] : ['Longest', 'Done', 'Failed', 'Ran p95']).map((head) => (
              <th key={head} class="num" title={head === 'Longest' ? STAY_HINT : undefined}>
                {head}
              </th>
            ))}
            <th>
              <span class="sr">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {listed.map((row) => (
            <Row key={row.type} row={row} isOfActors={isOfActors} />
          ))}
        </tbody>
      </table>
      {listed.length < total && (
        <p class="remark dim">
          {count(listed.length)} of {count(total)} types.{' '}
          {listed.length < rows.length && (
            <button class="inline" onClick={() => setWhole(true)}>
              Show more
            </button>
          )}
        </p>
      )}
    </section>
  );
}

function NoTypes() {
  return overview.value?.is_past === true ? (
    <p class="remark dim">There were no tasks.</p>
  ) : (
    <p class="remark dim">
      No tasks yet.{' '}
      <a class="accent" href={hrefOf({ view: 'tasks', id: 'new' })}>
        New task
      </a>
    </p>
  );
}

function Row({ row, isOfActors }: { readonly row: TypeRow; readonly isOfActors: boolean }) {
  const { type, isActor, recent, runs } = row;
  const open = recent?.open ?? runs?.open ?? 0;
  const isPaused = overview.value?.status.pauses.some(({ name }) => name === `type:${type}`) === true;
  return (
    <tr>
      <td class="name">
        <a class="accent" href={hrefOf({ view: 'types', id: type })} title={type}>
          {type}
        </a>
        {isActor && !isOfActors && <small class="kind-of-run">actor</small>}
        {(recent?.kind === 'machine' || runs?.is_machine === true) && (
          <small class="kind-of-run">machine</small>
        )}
        {isPaused && <small class="kind-of-run warn">paused</small>}
      </td>
      <Figure head="Open">
        {open > 0 && (
          <a href={hrefOf({ view: isActor ? 'actors' : 'tasks', filter: { type } })}>{count(open)}</a>
        )}
      </Figure>
      <td class="where">
        {placesOf(row).map(({ label, tasks, filter, isBad }) => (
          <a
            key={label}
            class={isBad === true ? 'bad' : undefined}
            title={label}
            href={hrefOf({ view: 'tasks', filter: { type, ...filter } })}
          >
            <b>{count(tasks)}</b> {label}
          </a>
        ))}
      </td>
      {!isOfActors && <Longest row={row} />}
      {isActor ? <Calls row={row} hasUnits={!isOfActors} /> : <Outcomes row={row} />}
      <td class="num act">
        <PauseButton name={`type:${type}`} isPaused={isPaused} />
      </td>
    </tr>
  );
}

/** An actor may rest for any time, so only a wait for an agent counts for it. */
function Longest({ row: { type, isActor, runs, work } }: { readonly row: TypeRow }) {
  const entered = isActor ? null : (runs?.oldest_at ?? null);
  const since = entered ?? work?.oldest_at ?? null;
  const filter = entered === null ? { type } : { type, sort: 'entered' };
  return (
    <Figure head="Longest">
      {since !== null && (
        <a href={hrefOf({ view: 'tasks', filter })}>
          {duration(Math.max(0, shownAt.value - since), true)}
          <span class="sr"> longest in a state of {type}</span>
        </a>
      )}
    </Figure>
  );
}

function Outcomes({ row: { type, recent } }: { readonly row: TypeRow }) {
  const { completed = 0, failed = 0, run_ms: runMs = null } = recent ?? {};
  return (
    <>
      <Figure head="Done">{completed > 0 && count(completed)}</Figure>
      <Figure head="Failed">
        {failed > 0 && (
          <a class="bad" href={hrefOf({ view: 'failures', filter: { type } })}>
            <Icon of="failed" /> {count(failed)}
            <span class="sr"> failed tasks of {type}</span>
          </a>
        )}
      </Figure>
      <Figure head="Ran p95">{runMs !== null && duration(runMs.p95, true)}</Figure>
    </>
  );
}

/** `hasUnits`: the columns are those of tasks, so the cells say what they count. */
function Calls({ row: { type, recent }, hasUnits }: { readonly row: TypeRow; readonly hasUnits: boolean }) {
  const { calls = 0, rejected_calls: rejected = 0 } = recent ?? {};
  return (
    <>
      <Figure head={hasUnits ? 'Done' : 'Calls'}>
        {calls > 0 && (hasUnits ? plural(calls, 'call') : count(calls))}
      </Figure>
      <Figure head={hasUnits ? 'Failed' : 'Rejected'}>
        {rejected > 0 && (
          <a class="bad" href={hrefOf({ view: 'failures', filter: { type } })}>
            {count(rejected)} <span class={hasUnits ? undefined : 'sr'}>rejected</span>
            <span class="sr"> calls of {type}</span>
          </a>
        )}
      </Figure>
      {hasUnits && <Figure head="Ran p95">{null}</Figure>}
    </>
  );
}

/** A narrow table repeats `head` in each cell, and leaves out those that are empty. */
function Figure(props: { readonly head: string; readonly children: ComponentChildren }) {
  return (
    <td class="num" data-head={props.head}>
      {props.children}
    </td>
  );
}
