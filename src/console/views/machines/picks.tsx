/** Navigation between the user's machines, and between Conclave's own: three per process, and three driven by the ledger. */
import type { Machine, Statechart } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { count } from '../../parts/wording.ts';
import { hrefOf } from '../../state/route.ts';
import { overview } from '../../state/shown.ts';
import { labelOf } from './lit.ts';
import { ledgerKinds, processKinds } from './own-kinds.ts';
import { ownDiagrams } from './own-shapes.ts';
import { routeIdOf } from './route-id.ts';

export function UserPicks({
  charts,
  open,
}: {
  readonly charts: readonly Statechart[];
  readonly open: string;
}) {
  return (
    <nav class="pick" aria-label="Statecharts">
      {charts.map((chart) => (
        <Pick
          key={chart.task_type}
          href={hrefOf({ view: 'machines', id: routeIdOf(chart.task_type) })}
          name={chart.task_type}
          note={totalsOf(chart)}
          isOpen={chart.task_type === open}
        />
      ))}
    </nav>
  );
}

function Pick(props: {
  readonly href: string;
  readonly name: string;
  readonly note: string;
  readonly isOpen: boolean;
}) {
  const { href, name, note, isOpen } = props;
  return (
    <a href={href} aria-current={isOpen ? 'true' : undefined}>
      <Icon of={isOpen ? 'leader' : 'pending'} tone={isOpen ? 'accent' : 'dim'} />
      <span>
        {name}
        <small>{note}</small>
      </span>
    </a>
  );
}

interface Props {
  /** The chart that is shown. */
  readonly open: string;
  /** The agent whose charts are shown, or null. */
  readonly agent: string | null;
  /** One of that agent's charts, or null. */
  readonly machine: Machine | null;
}

export function OwnPicks({ open, agent, machine }: Props) {
  const numbers = useNumbers();
  const states = new Map(
    (machine === null ? [] : [machine, ...machine.beside]).map(({ kind, state }) => [
      kind,
      labelOf(ownDiagrams[kind], state),
    ]),
  );
  const link = (id: string, note: string, of: string | null) => (
    <Pick
      key={id}
      href={hrefOf({ view: 'machines', id, filter: { of: of ?? '' } })}
      name={id}
      note={note}
      isOpen={id === open}
    />
  );
  // The links stay with the same agent when switching between its charts.
  return (
    <nav class="pick" aria-label="Statecharts">
      <h2>{agent === null ? 'In each agent' : `In ${agent}`}</h2>
      {processKinds.map((kind) => link(kind, states.get(kind) ?? '', agent))}
      <h2>In the ledger</h2>
      {ledgerKinds.map((kind) => link(kind, numbers[kind], kind === 'member' ? agent : null))}
    </nav>
  );
}

function totalsOf({ open, failed }: Statechart): string {
  return `${count(open)} open${failed === 0 ? '' : `, ${count(failed)} failed`}`;
}

function useNumbers(): Readonly<Record<(typeof ledgerKinds)[number], string>> {
  const status = overview.value?.status;
  if (status === undefined) return { member: '', task: '', proposal: '' };
  const { total, by_status: tasks } = status.tasks;
  const open = total - tasks.completed - tasks.failed - tasks.cancelled;
  return {
    member: `${count(status.agents.total)} known`,
    task: `${count(open)} open`,
    proposal: `${count(status.proposals.by_status.open)} open`,
  };
}
