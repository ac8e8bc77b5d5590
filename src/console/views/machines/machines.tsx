/** The statecharts: the user's machines, or those of Conclave's protocol. It is loaded when it is first shown. */
import type { Statechart } from '../../api/shapes.ts';
import { Nothing } from '../../parts/nothing.tsx';
import { useFetched } from '../../state/fetched.ts';
import { hrefOf, route } from '../../state/route.ts';
import '../../style/statecharts.css';
import { useLast } from './last.ts';
import { ownKindIn } from './own-kinds.ts';
import { OwnMachine } from './own-machine.tsx';
import { UserPicks } from './picks.tsx';
import { typeIn } from './route-id.ts';
import { UserMachine } from './user-machine.tsx';

export function Machines() {
  const kind = ownKindIn(route.value.id);
  return kind === undefined ? <UserMachines /> : <OwnMachine kind={kind} />;
}

function UserMachines() {
  const { id } = route.value;
  const { data, problem } = useFetched<{ readonly items: readonly Statechart[] }>('statecharts');
  const charts = useLast(data)?.items;
  const type = typeIn(id) ?? id ?? charts?.[0]?.task_type;
  if (type !== undefined) {
    return (
      <div class="sheet machines">
        <UserPicks charts={charts ?? []} open={type} />
        <UserMachine key={type} type={type} />
      </div>
    );
  }
  if (charts === undefined) return <Nothing class="region" isKnown={false} problem={problem} />;
  return (
    <div class="fresh">
      <h1>No machines yet</h1>
      <p class="dim">
        A statechart made with <code>defineMachine</code> is drawn here once its first instance has run.
        Conclave’s own are under{' '}
        <a class="accent" href={hrefOf({ view: 'machines', id: 'election' })}>
          Fleet, Protocol
        </a>
        .
      </p>
    </div>
  );
}
