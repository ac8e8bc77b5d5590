/** The actors view: the types of actors, and below them the actors of one type. */
import { Nothing } from '../../parts/nothing.tsx';
import { route } from '../../state/route.ts';
import { useTypeRows } from '../overview/type-rows.ts';
import { TypeTable } from '../overview/type-table.tsx';
import { RunPage } from '../run/run-page.tsx';
import { ActorList } from './actor-list.tsx';

export function Actors() {
  const { id } = route.value;
  return id === null ? <AllActors /> : <RunPage key={id} id={id} />;
}

function AllActors() {
  const types = useTypeRows();
  if (types.rows === null) return <Nothing class="region" isKnown={false} problem={types.problem} />;
  const rows = types.rows.filter(({ isActor }) => isActor);
  // The first by name, because the order of the rows changes with their load.
  const names = rows.map(({ type }) => type).sort();
  const type = route.value.filter['type'] ?? names[0];
  if (type === undefined) return <NoActors />;
  return (
    <div class="sheet listing actors">
      <div>
        <h1 class="sr">Actors</h1>
        {rows.length > 0 && <TypeTable {...types} rows={rows} unlisted={0} isOfActors />}
        <ActorList type={type} types={[...new Set([...names, type])]} />
      </div>
    </div>
  );
}

function NoActors() {
  return (
    <div class="fresh">
      <h1>No actors yet</h1>
      <p class="dim">
        An actor made with <code>defineActor</code> is listed here once it has taken its first call.
      </p>
    </div>
  );
}
