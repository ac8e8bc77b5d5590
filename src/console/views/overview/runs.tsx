/** The workflows, actors and machines: how many runs of each are open, in which states, and for how long. */
import { useState } from 'preact/hooks';
import { sumOf } from '../../../lib/sum.ts';
import type { Overview } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { count, duration } from '../../parts/wording.ts';
import { hrefOf } from '../../state/route.ts';
import { shownAt } from '../../state/shown.ts';
import { routeIdOf } from '../machines/route-id.ts';

type Runs = Overview['runs'][number];

const SHOWN = 8;

export function RunTable({ fleet: { runs } }: { readonly fleet: Overview }) {
  const [isWhole, setWhole] = useState(false);
  if (runs.length === 0) return null;
  const busiest = new Set(runs.toSorted((a, b) => b.open - a.open).slice(0, isWhole ? undefined : SHOWN));
  return (
    <section class="types runs" aria-labelledby="runs">
      <header>
        <h2 id="runs">Workflows, actors and machines</h2>
      </header>
      <table class="table">
        <thead>
          <tr>
            <th>Type</th>
            <th class="num">Open</th>
            <th class="where">Where they are</th>
            <th class="num">Longest in a state</th>
            <th class="num">Failed</th>
            <th class="num done">Completed</th>
          </tr>
        </thead>
        <tbody>
          {runs
            .filter((row) => busiest.has(row))
            .map((row) => (
              <Row key={row.type} row={row} />
            ))}
        </tbody>
      </table>
      {busiest.size < runs.length && (
        <p class="remark dim">
          {count(busiest.size)} of {count(runs.length)} types.{' '}
          <button class="inline" onClick={() => setWhole(true)}>
            Show more
          </button>
        </p>
      )}
    </section>
  );
}

interface Place {
  readonly label: string;
  readonly filter: Readonly<Record<string, string>>;
  readonly runs: number;
}

/** The steps take the place of the status `suspended`. It stays behind them if they leave some runs out. */
function placesOf({ states, steps = [] }: Runs): Place[] {
  return states.flatMap(({ label, state, runs }): Place[] => {
    if (state !== null) return [{ label, filter: { state }, runs }];
    const filter = { status: label };
    if (label !== 'suspended' || steps.length === 0)
      return [{ label: label.replace('_', ' '), filter, runs }];
    const atSteps = steps.map((each) => ({
      label: `at ${each.step}`,
      filter: { ...filter, step: each.step },
      runs: each.runs,
    }));
    return sumOf(steps, (each) => each.runs) < runs
      ? [...atSteps, { label: 'suspended in all', filter, runs }]
      : atSteps;
  });
}

function Row({ row }: { readonly row: Runs }) {
  const { type, open, failed, completed, oldest_at: oldestAt } = row;
  const listOf = (filter: Readonly<Record<string, string>>): string =>
    hrefOf({ view: 'tasks', filter: { type, ...filter } });
  return (
    <tr>
      <td class="type">
        <a class="accent" href={hrefOf({ view: 'types', id: type })} title={type}>
          {type}
        </a>
        {row.is_actor === true && <small class="kind-of-run">actor</small>}
        {row.is_machine && (
          <a
            class="dim"
            href={hrefOf({ view: 'machines', id: routeIdOf(type) })}
            aria-label={`chart of ${type}`}
          >
            chart
          </a>
        )}
      </td>
      <td class="num">{open === 0 ? <span class="dim">0</span> : <a href={listOf({})}>{count(open)}</a>}</td>
      <td class="wide where">
        {placesOf(row).map(({ label, filter, runs }) => (
          <a key={label} title={label} href={listOf({ sort: 'entered', ...filter })}>
            <b>{count(runs)}</b> {label}
          </a>
        ))}
      </td>
      <td class="num">
        {oldestAt === null ? (
          <span class="dim">–</span>
        ) : (
          <a href={listOf({ sort: 'entered' })}>
            {duration(Math.max(0, shownAt.value - oldestAt), true)}
            <span class="sr"> longest in a state of {type}</span>
          </a>
        )}
      </td>
      <td class="num">
        {failed === 0 ? (
          <span class="dim">0</span>
        ) : (
          <a class="bad" href={listOf({ status: 'failed' })}>
            <Icon of="failed" /> {count(failed)}
            <span class="sr"> failed runs of {type}</span>
          </a>
        )}
      </td>
      <td class="num done">{count(completed)}</td>
    </tr>
  );
}
