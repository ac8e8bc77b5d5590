/** Shows the leader and its term, or how long there has been none. */
import type { Overview } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { clock, duration } from '../../parts/wording.ts';
import { ledgerNow } from '../../state/live.ts';
import { hrefOf } from '../../state/route.ts';
import { isOutdated, time } from '../../state/shown.ts';
import { vacancyText } from '../elections/term-spans.ts';

type Led = NonNullable<Overview['leader']>;

export function Leader({ fleet }: { readonly fleet: Overview }) {
  const { leader, status } = fleet;
  if (leader === null) return <h1 class="sr">Fleet</h1>;
  const vacancy = vacancyText({ cause: status.election.cause, vacancy_ms: leader.vacancy_ms });
  return leader.is_there ? (
    <TermSpan leader={leader} term={status.term} vacancy={vacancy} at={fleet.at} />
  ) : (
    <Vacancy leader={leader} fleet={fleet} last={vacancy} />
  );
}

function TermSpan({
  leader,
  term,
  vacancy,
  at,
}: {
  readonly leader: Led;
  readonly term: number;
  readonly vacancy: string;
  readonly at: number;
}) {
  const { id, since, cause, previous, next } = leader;
  const isPast = time.value === 'past';
  const isKnown = isPast || !isOutdated.value;
  const long =
    time.value === 'stale'
      ? `since ${clock(since, ledgerNow.value)}`
      : `for ${duration((isPast ? at : ledgerNow.value) - since)}`;
  return (
    <div class="lead">
      <h1>
        <Icon of="leader" tone={isPast ? '' : 'accent'} />
        {id} {isPast ? 'led' : isKnown ? 'leads' : 'led when last seen'}
      </h1>
      <p>
        Term {term}, {long}
      </p>
      <p>
        {cause}
        {previous !== null && (
          <>
            : <a href={hrefOf({ view: 'elections', id: String(term) })}>{vacancy} without a leader</a>
          </>
        )}
      </p>
      {next !== null && (
        <p>
          {next} {isPast || !isKnown ? 'was next in line' : 'is next in line'}
        </p>
      )}
    </div>
  );
}

function Vacancy({
  leader,
  fleet,
  last,
}: {
  readonly leader: Led;
  readonly fleet: Overview;
  readonly last: string;
}) {
  const { since, next } = leader;
  const isPast = time.value === 'past';
  const long =
    time.value === 'stale'
      ? `since ${clock(since, ledgerNow.value)}`
      : `for ${duration((isPast ? fleet.at : ledgerNow.value) - since)}`;
  const latest = fleet.election?.steps.at(-1)?.text;
  return (
    <div class="lead">
      <h1>
        <Icon of="none" tone="bad" />
        No leader {long}
      </h1>
      {latest !== undefined && <p>{latest}</p>}
      {next !== null && latest === undefined && <p>{next} is next in line</p>}
      <p>The last change of leader took {last}</p>
    </div>
  );
}
