/** The Statecharts view: users' machines and Conclave's own. It is loaded when it is first shown. */
import type { Statechart } from '../../api/shapes.ts';
import { Nothing } from '../../parts/nothing.tsx';
import { useFetched } from '../../state/fetched.ts';
import { route } from '../../state/route.ts';
import '../../style/statecharts.css';
import { useLast } from './last.ts';
import { kinds } from './own-charts.ts';
import { OwnMachine } from './own-machine.tsx';
import { Picks } from './picks.tsx';
import { routeIdOf, typeIn } from './route-id.ts';
import { UserMachine } from './user-machine.tsx';

export function Machines() {
  const { id } = route.value;
  const { data, problem } = useFetched<{ readonly items: readonly Statechart[] }>('statecharts');
  const charts = useLast(data)?.items ?? (problem === null ? null : []);
  const kind = kinds.find((each) => each === id);
  const type = kind === undefined ? (typeIn(id) ?? id ?? charts?.[0]?.task_type) : undefined;
  if (type !== undefined) {
    return (
      <div class="sheet machines">
        <Picks charts={charts ?? []} open={routeIdOf(type)} agent={null} machine={null} />
        <UserMachine key={type} type={type} />
      </div>
    );
  }
  if (kind === undefined && charts === null) return <Nothing class="region" isKnown={false} />;
  return <OwnMachine kind={kind ?? 'election'} charts={charts ?? []} />;
}
