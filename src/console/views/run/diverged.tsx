/** Where a task has left its records, and what lets it go on. */
import { isUnreached, operationText } from '../../../domain/divergence/divergence-text.ts';
import { withFleetOption } from '../../../lib/suggestions.ts';
import type { Task } from '../../api/shapes.ts';
import { Sentence } from '../../parts/sentence.tsx';
import { capitalised, clock } from '../../parts/wording.ts';
import { overview, shownAt } from '../../state/shown.ts';
import { isActor } from '../actor/calls.ts';
import type { RunTree } from './run.ts';
import { Repairs } from './repairs.tsx';

export function Diverged({ run, of }: { readonly run: RunTree; readonly of: NonNullable<Task['diverged']> }) {
  const { since, agent, expected, instead, message, offer_at: offerAt, remedies } = of;
  const [now, fleet] = [shownAt.value, overview.value?.status.fleet ?? 'default'];
  return (
    <>
      <section class="region diverged">
        <header>
          <h2>Diverged from its code</h2>
          <span>since {clock(since, now)}</span>
        </header>
        <dl>
          {expected !== null && isUnreached(of) && (
            <>
              <dt>Not reached</dt>
              <dd class="bad">{operationText(expected)}</dd>
              <dt>Began instead</dt>
              <dd>{instead === null ? 'nothing: the handler ended or stalled' : operationText(instead)}</dd>
            </>
          )}
          <dt>Last declined by</dt>
          <dd>{agent}</dd>
          <dt>Next offer</dt>
          <dd>when an agent joins, or {offerAt > now ? `at ${clock(offerAt, now)}` : 'has a free slot'}</dd>
        </dl>
        <p class="dim message">{message}</p>
      </section>
      <section class="region diverged">
        <header>
          <h2>To let it go on</h2>
          <span>do one of these</span>
        </header>
        <ul>
          {remedies.map((each) => (
            <li key={each}>
              <Sentence text={capitalised(withFleetOption(each, fleet))} />
            </li>
          ))}
        </ul>
        {isActor(run.task) && <Repairs task={run.task} workflow={run.workflow} />}
      </section>
    </>
  );
}
